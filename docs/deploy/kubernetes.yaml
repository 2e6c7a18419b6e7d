# A slotmesh cluster of three pods with two nodes each. It needs the Secret `slotmesh` with the key `secrets.conf`.
# `slotmesh init DIR --kubernetes NAMESPACE` writes that Secret.
# See docs/operators/deploy.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: slotmesh
  labels: { app.kubernetes.io/name: slotmesh }
data:
  slotmesh.conf: |
    include /etc/slotmesh/secrets.conf
    metrics-port 9121
  # Delays the stop of a host until all other hosts are ready: a pod also counts as ready while its host serves
  # clients with a replica that is out of sync. A host that is not ready itself waits for only 60 checks.
  pre-stop.sh: |
    is_ready() { curl --silent --fail --max-time 5 --noproxy '*' --resolve "pod:8080:$1" http://pod:8080/ready; }
    are_others_ready() {
      for ip in $(getent ahosts "$DOMAIN" | cut -d ' ' -f 1 | sort -u); do
        [ "$ip" = "$POD_IP" ] || is_ready "$ip" || return 1
      done
    }
    checks=0
    until are_others_ready; do
      if is_ready "$POD_IP"; then checks=0; else checks=$((checks + 1)); fi
      [ "$checks" -lt 60 ] || break
      sleep 1
    done > /dev/null
---
# Gives each pod a stable name. Cluster clients connect to slotmesh:7000.
apiVersion: v1
kind: Service
metadata:
  name: slotmesh
  labels: { app.kubernetes.io/name: slotmesh }
spec:
  clusterIP: None
  # A pod becomes ready only after it has found the other pods by name.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: slotmesh }
  ports:
    - { name: node-1, port: 7000, targetPort: node-1 }
---
# Clients without cluster support connect to slotmesh-proxy:6379.
apiVersion: v1
kind: Service
metadata:
  name: slotmesh-proxy
  labels: { app.kubernetes.io/name: slotmesh }
spec:
  selector: { app.kubernetes.io/name: slotmesh }
  ports:
    - { name: proxy, port: 6379, targetPort: proxy }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: slotmesh
  labels: { app.kubernetes.io/name: slotmesh }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: slotmesh }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: slotmesh
  labels: { app.kubernetes.io/name: slotmesh }
spec:
  serviceName: slotmesh
  replicas: 3
  # The cluster forms only when all hosts in --peers are running. The policy below paces updates.
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  selector:
    matchLabels: { app.kubernetes.io/name: slotmesh }
  template:
    metadata:
      labels: { app.kubernetes.io/name: slotmesh }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Limits the wait of pre-stop.sh. Failing the masters over and flushing the data usually takes seconds.
      terminationGracePeriodSeconds: 86400
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      # slotmesh treats each pod as a failure domain, so two pods must not share a machine.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: slotmesh }
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: slotmesh }
      containers:
        - name: slotmesh
          # Replace this with the name and version tag under which you pushed the image.
          image: slotmesh
          imagePullPolicy: IfNotPresent
          env:
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: DOMAIN
              value: slotmesh.$(POD_NAMESPACE).svc.cluster.local
          args:
            - host
            - /etc/slotmesh/slotmesh.conf
            - --dir=/data
            - --bind=$(POD_IP)
            - --port=7000
            # Further pods join through these three, so the list stays the same when you scale up.
            - --peers=slotmesh-0.$(DOMAIN):7000,slotmesh-1.$(DOMAIN):7000,slotmesh-2.$(DOMAIN):7000
            - --cluster-announce-hostname=$(POD_NAME).$(DOMAIN)
            - --nodes=2
            - --replicas=1
            - --proxy-port=6379
            - --http-port=8080
          # Each node has a client port, a bus port and a metrics port.
          ports:
            - { name: node-1, containerPort: 7000 }
            - { name: node-2, containerPort: 7001 }
            - { name: bus-1, containerPort: 17000 }
            - { name: bus-2, containerPort: 17001 }
            - { name: metrics-1, containerPort: 9121 }
            - { name: metrics-2, containerPort: 9122 }
            - { name: proxy, containerPort: 6379 }
            - { name: probes, containerPort: 8080 }
          # A new pod counts only once another host may stop. A restart would not end the wait, so it has no limit.
          startupProbe:
            httpGet: { path: /ready, port: probes }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1000000000
          livenessProbe:
            httpGet: { path: /live, port: probes }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 120
          # The pod then stays in the proxy's Service while another host is down.
          readinessProbe:
            httpGet: { path: /serving, port: probes }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          lifecycle:
            preStop:
              exec: { command: [sh, /etc/slotmesh/pre-stop.sh] }
          # The host divides the memory limit among its nodes. A CPU limit would add latency.
          resources:
            requests: { cpu: "2", memory: 8Gi }
            limits: { memory: 8Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /etc/slotmesh, readOnly: true }
      volumes:
        - name: config
          projected:
            sources:
              - configMap: { name: slotmesh }
              - secret: { name: slotmesh }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          # An AOF grows to twice its base, and a rewrite and a full sync each need a further file.
          requests: { storage: 32Gi }
---
# An update ignores the disruption budget, and with `Parallel` it waits only for pods with higher ordinals. This
# policy rejects the deletion of a ready pod while another one is not ready, and the controller retries.
# The policy and its binding are cluster-wide objects, which serve all namespaces.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: slotmesh-one-pod-at-a-time
  labels: { app.kubernetes.io/name: slotmesh }
spec:
  paramKind: { apiVersion: v1, kind: Pod }
  matchConstraints:
    objectSelector:
      matchLabels: { app.kubernetes.io/name: slotmesh }
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [pods] }
  matchConditions:
    # `kubectl delete` and the garbage collector set a propagation policy. The StatefulSet controller does not.
    - name: by-a-controller
      expression: "!has(request.options.propagationPolicy)"
  variables:
    - name: ready
      expression: >-
        [oldObject, params].filter(pod, !has(pod.metadata.deletionTimestamp) && has(pod.status.conditions)
        && pod.status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')).map(pod, pod.metadata.name)
  validations:
    - expression: >-
        params.metadata.name in variables.ready || !(oldObject.metadata.name in variables.ready)
        || params.metadata.?generateName != oldObject.metadata.?generateName
      messageExpression: "'waiting until ' + params.metadata.name + ' is ready'"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: slotmesh-one-pod-at-a-time
  labels: { app.kubernetes.io/name: slotmesh }
spec:
  policyName: slotmesh-one-pod-at-a-time
  validationActions: [Deny]
  # The policy runs once for each of these pods in the namespace of the deleted pod.
  paramRef:
    selector:
      matchLabels: { app.kubernetes.io/name: slotmesh }
    parameterNotFoundAction: Allow
