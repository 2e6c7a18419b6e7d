# A Sidekiq job and its producer. ../job-queue.ts describes the input and output.
require "sidekiq"

$stdout.sync = true

class Report
  include Sidekiq::Worker

  def perform(id)
    $stdout.write("ran #{id}\n")
  end
end

if $PROGRAM_NAME == __FILE__
  $stdin.each_line do |line|
    puts "reply #{Report.perform_async(line.split.last)}"
  rescue Redis::BaseError => error
    puts "error #{error.inspect}"
  end
end
