import CLIKit
import CairnClient
import FHIR

/// The summary of `cairn load`: resources and documents, and imported files.
struct LoadReport: Sendable {
    let isDryRun: Bool
    let loaded: LoadSummary
    var imported = FileImports.Summary()
    /// Files that a dry run does not check.
    var skipped = 0
    var seconds = 0.0

    private var created: Int { loaded.created + imported.created }
    private var updated: Int { loaded.updated + imported.updated }
    private var existing: Int { loaded.existing + imported.duplicates }
    private var failed: Int { loaded.failed + imported.failed }
    private var perSecond: Double {
        seconds > 0 ? Double(created + updated + existing) / seconds : 0
    }

    /// Prints it, and throws what sets the exit code.
    func end(asJSON: Bool) throws {
        if asJSON { Output.json(json) } else { lines.forEach(Output.line) }
        if let stopped = loaded.stopped ?? imported.stopped {
            let failure = CommandFailure(stopped)
            throw CommandFailure(
                failure.exit, failure.code, "stopped: \(failure.message)",
                hint: "fix the cause and run the load again; nothing is stored twice")
        }
        if loaded.hasServerFailure || imported.hasServerFailure { throw QuietExit(status: .server) }
        if failed > 0 { throw QuietExit(status: .refused) }
    }

    private var lines: [String] {
        let (files, records) = (Counted.text(imported.files, "file"), imported.stored)
        let patients = Counted.text(imported.patients, "new patient")
        guard !isDryRun else {
            return [
                "dry run, nothing stored: \(files) checked, \(Counted.text(records, "record")) "
                    + "to store, \(patients), \(existing) already there, \(imported.queued) would "
                    + "wait for review, \(failed) failed"
                    + (skipped > 0 ? "; \(Counted.text(skipped, "other file")) not checked" : "")
            ]
        }
        let total =
            "\(created) created, \(updated) updated, \(existing) already there, \(failed) failed; "
            + "\(Self.tenths(seconds)) s, \(Int(perSecond.rounded())) resources/s; "
            + "\(Counted.text(loaded.documents, "file")) stored as documents"
        guard imported.files > 0 else { return [total] }
        return [
            total,
            "\(files) imported: \(Counted.text(records, "record")) stored, \(patients)"
                + (imported.queued > 0
                    ? ", \(imported.queued) waiting in `cairn intake list`" : ""),
        ]
    }

    private var json: [UInt8] {
        var writer = JSONWriter()
        writer.beginObject()
        for (name, value) in [
            ("created", created), ("updated", updated), ("existing", existing), ("failed", failed),
            ("documents", loaded.documents), ("imported", imported.stored),
            ("patientsCreated", imported.patients), ("queued", imported.queued),
        ] {
            writer.key(name)
            writer.integer(value)
        }
        writer.key("dryRun")
        writer.boolean(isDryRun)
        writer.key("seconds")
        writer.raw(Self.tenths(seconds).utf8)
        writer.key("perSecond")
        writer.raw(Self.tenths(perSecond).utf8)
        let failures = loaded.failures.map {
            FileImports.Remark(place: $0.place.description, key: $0.code, message: $0.message)
        }
        Self.write("failures", failures + imported.failures, key: "code", to: &writer)
        Self.write("waiting", imported.waiting, key: "id", to: &writer)
        writer.endObject()
        return writer.bytes
    }

    private static func write(
        _ name: String, _ remarks: [FileImports.Remark], key: String, to writer: inout JSONWriter
    ) {
        writer.key(name)
        writer.beginArray()
        for remark in remarks {
            writer.beginObject()
            writer.member("place", remark.place)
            writer.member(key, remark.key)
            writer.member("message", remark.message)
            writer.endObject()
        }
        writer.endArray()
    }

    /// One digit behind the point, in JSON's form.
    private static func tenths(_ value: Double) -> String {
        let scaled = Int((min(value, 1e12) * 10).rounded())
        return "\(scaled / 10).\(scaled % 10)"
    }
}
