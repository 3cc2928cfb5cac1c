import AccessPolicy
import FHIR
import FeatureKit
package import HTTPKit
import Hummingbird
import NodeSupport
package import RecordStore

/// Where this node stores encrypted records, and the health of that storage.
extension Handlers {
    /// The storage backends and the scrub status.
    func storage(_ call: Call) throws -> Response {
        try requireNoQuery(call)
        let storage = StorageReport(node, counting: false)
        var writer = JSONWriter(capacityBytes: 4_096)
        writer.beginObject()
        write("fragments", storage.fragments, to: &writer)
        write("needed", storage.needed, to: &writer)
        writer.key("providers")
        writer.beginArray()
        for provider in storage.providers { write(provider, to: &writer) }
        writer.endArray()
        let scrub = storage.scrub
        if let problem = scrub.fileProblem { writer.member("fileProblem", problem) }
        if let problem = scrub.problem { writer.member("problem", problem) }
        if let draining = scrub.draining {
            writer.key("draining")
            writer.beginObject()
            write("percent", draining.percent, to: &writer)
            write("moved", draining.moved, to: &writer)
            writer.endObject()
        }
        for (name, round) in [("scrub", scrub.current), ("lastScrub", scrub.last)] {
            guard let round else { continue }
            writer.key(name)
            write(round, to: &writer)
        }
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    /// Starts a scrub now, instead of spreading it over days.
    func scrub(_ call: Call) throws -> Response {
        try requireNoQuery(call)
        try call.body.requireNone()
        var writer = JSONWriter()
        writer.beginObject()
        write("beganMs", Int(clamping: node.upkeep.scrub()), to: &writer)
        writer.endObject()
        return Response.json(writer.bytes, status: .accepted, isFHIR: false)
    }

    /// Where a record, or all of a patient's records, are stored.
    func storagePlaces(_ call: Call) async throws -> Response {
        let parameters = FHIRParameters(try call.parameters())
        try parameters.requireOnly(["record", "subject"])
        let target = try erasureTarget(parameters)
        let rows = try await reader(call).erasureScope(target, all: true)
        let places = try await node.places(of: rows)
        var writer = JSONWriter(capacityBytes: 2_048)
        writer.beginObject()
        write("records", places.records, to: &writer)
        write("versions", places.versions, to: &writer)
        write("packs", places.packs, to: &writer)
        writer.key("keys")
        writer.beginObject()
        writer.member("member", "\(places.member)")
        if let jurisdiction = places.jurisdiction { writer.member("jurisdiction", jurisdiction) }
        writer.endObject()
        writer.key("members")
        writer.beginArray()
        for holder in places.holders {
            writer.beginObject()
            writer.member("member", "\(holder.member)")
            writer.member("has", holder.has)
            if let jurisdiction = holder.jurisdiction {
                writer.member("jurisdiction", jurisdiction)
            }
            writer.endObject()
        }
        writer.endArray()
        writer.key("providers")
        writer.beginArray()
        for provider in places.providers {
            writer.beginObject()
            writer.member("name", provider.name)
            writer.member("kind", provider.kind)
            if let jurisdiction = provider.jurisdiction {
                writer.member("jurisdiction", jurisdiction)
            }
            write("fragments", provider.fragments, to: &writer)
            write("bytes", provider.bytes, to: &writer)
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    private func write(_ provider: StorageReport.Backend, to writer: inout JSONWriter) {
        writer.beginObject()
        writer.member("name", provider.name)
        writer.member("kind", provider.kind)
        if let jurisdiction = provider.jurisdiction { writer.member("jurisdiction", jurisdiction) }
        writer.member(
            "state",
            provider.isDrained
                ? "drained" : provider.isDraining ? "draining" : provider.isThere ? "there" : "away"
        )
        write("wrong", provider.wrong, to: &writer)
        write("missing", provider.missing, to: &writer)
        write("failures", provider.failures, to: &writer)
        if let problem = provider.problem { writer.member("problem", problem) }
        writer.endObject()
    }

    private func write(_ round: ScrubReport.Round, to writer: inout JSONWriter) {
        writer.beginObject()
        write("beganMs", Int(clamping: round.beganMs), to: &writer)
        if let endedMs = round.endedMs { write("endedMs", Int(clamping: endedMs), to: &writer) }
        writer.key("asked")
        writer.boolean(round.isAsked)
        write("percent", round.percent, to: &writer)
        writer.key("whole")
        writer.boolean(round.isWhole)
        for (name, count) in round.counts { write(name, count, to: &writer) }
        writer.key("findings")
        writer.beginArray()
        for finding in round.findings {
            writer.beginObject()
            writer.member("kind", finding.kind)
            writer.member("provider", finding.provider)
            writer.member("fragment", finding.fragment)
            writer.key("mended")
            writer.boolean(finding.isMended)
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
    }

    private func write(_ name: String, _ number: Int, to writer: inout JSONWriter) {
        writer.key(name)
        writer.integer(number)
    }
}

extension Handlers {
    /// The target that the query names: one record, or all of a patient's records.
    package func erasureTarget(_ parameters: FHIRParameters) throws -> Records.ErasureTarget {
        switch (parameters.value("record"), parameters.value("subject")) {
        case (let record?, nil): return .record(record)
        case (nil, let subject?): return .subject(subject)
        default:
            throw NodeError(
                .badRequest, "specify either record or subject",
                hint: "record=Observation/ID, or subject=ID for all records of a patient")
        }
    }
}
