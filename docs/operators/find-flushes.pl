# Prints the file name and the offset of each FLUSHALL in the given AOF files: see "Undo a FLUSHALL" in backup.md.
# The script parses the commands, because grep would also find the word in values.
use strict;
use warnings;

# Change this to "flushdb" to undo a FLUSHDB.
my $command = "flushall";

# A FLUSHALL drops the search indexes, and logs one such record per index before itself. The offset includes them.
my $index_drop = qr/^slotmesh:index \d+ \S+ (\S+|"(\\.|[^"\\])*")\r/;

# Reads one bulk string, including its final CRLF.
sub read_argument {
  my ($file) = @_;
  my ($length) = (<$file> // "") =~ /^\$(\d+)/ or return "";
  read $file, my $argument, $length + 2;
  return $argument;
}

for my $path (@ARGV) {
  open my $file, "<:raw", $path or die "$path: $!\n";
  my ($offset, $is_after_drop);
  while (my $line = <$file>) {
    my ($count) = $line =~ /^\*(\d+)/ or next;
    $offset = tell($file) - length($line) unless $is_after_drop;
    my ($name, $text) = map { read_argument($file) } 1 .. $count;
    $is_after_drop = $name eq "ECHO\r\n" && $text =~ $index_drop;
    print "$path $offset\n" if lc($name) eq "$command\r\n";
  }
}
