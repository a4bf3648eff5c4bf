# An application with Sidekiq, for strong_library_scenarios.py. That file describes arguments and events.
# The worker loads this file for its job.
require 'json'
require 'sidekiq'

def record(*words)
  File.write(ENV.fetch('EVENTS'), "#{JSON.generate(words)}\n", mode: 'a')
end

class Job
  include Sidekiq::Worker

  def perform(number)
    record('ran', number)
  end
end

# With $SENTINELS, a list of addresses, the application and the worker ask these for the master.
if ENV.key?('SENTINELS')
  sentinels = ENV.fetch('SENTINELS').split(',').map { |address| %i[host port].zip(address.split(':')).to_h }
  behind_sentinel = { url: 'redis://starling/1', sentinels: sentinels, role: :master }
  Sidekiq.configure_server { |config| config.redis = behind_sentinel }
end

unless Sidekiq.server?
  _, address, phase, count = ARGV
  limit = count == 'Infinity' ? Float::INFINITY : Integer(count)
  Sidekiq.configure_client { |config| config.redis = { url: "redis://#{address}/1", size: 6, **(behind_sentinel || {}) } }
  Thread.new do
    $stdin.read
    limit = 0
  end
  callers = Array.new(6) do |first|
    Thread.new do
      first.step(by: 6) do |number|
        break if number >= limit

        record('accepted', number, Job.set(queue: phase).perform_async(number))
        sleep 0.03 if phase == 'faults' # else the queue grows for as long as the phase lasts
      rescue StandardError => e
        record('error', e.inspect)
        sleep 0.1
      end
    end
  end
  callers.each(&:join)
  record('end')
  sleep
end
