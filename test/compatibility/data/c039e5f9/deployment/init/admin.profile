# A connection profile for --profile or SLOTMESH_PROFILE.
tls yes
cacert ca.crt
user admin
pass-file admin.password
address 127.0.0.1:{port0}
