# Usage: report.rb URL
require "active_record"

ActiveRecord::Base.establish_connection(ARGV[0])

class Trip < ActiveRecord::Base
end

connection = Trip.connection
puts connection.tables.sort.join(" ")
puts %w[id fare started stops driver].map { |name| Trip.columns_hash[name].type }.join(" ")
p [Trip.primary_key, connection.indexes("trips"), connection.foreign_keys("trips"), connection.views]

trip = Trip.find_by(city: "Oslo")
puts [trip.fare.to_s("F"), trip.started.utc.iso8601, trip.stops.join("+"), trip.driver["name"]].join(" ")
puts Trip.where(city: "Rome").sum(:km)
