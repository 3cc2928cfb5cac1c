import CLIKit
import ClientKit
import FHIR

/// The summary of `cairn load`: resources and documents, and imported files.
struct LoadReport: Sendable {
    let isDryRun: Bool
    let loaded: LoadSummary
    var imported = FileImports.Summary()
    /// Files that a dry run does not check.
    var skipped = 0
    var seconds = 0.0
    /// The node's answer for each FHIR package.
    var packages: [JSONView] = []

    private var created: Int { loaded.created + imported.created }
    private var updated: Int { loaded.updated + imported.updated }
    private var existing: Int { loaded.existing + imported.duplicates }
    private var failed: Int { loaded.failed + imported.failed }
    private var perSecond: Double {
        seconds > 0 ? Double(created + updated + existing) / seconds : 0
    }

    /// Prints the report, and throws the error that sets the exit code.
    func end(asJSON: Bool) throws {
        if asJSON {
            Output.json(json)
        } else {
            for (text, count) in warnings {
                Output.error(
                    TerminalText.escaped("warning (\(Counted.text(count, "time"))): \(text)") + "\n"
                )
            }
            (packageLines + lines + reconciliation).forEach(Output.line)
        }
        if let stopped = loaded.stopped ?? imported.stopped {
            let failure = CommandFailure(stopped)
            throw CommandFailure(
                failure.exit, failure.code, "stopped: \(failure.message)",
                hint: "fix the cause and run the load again; nothing is stored twice")
        }
        if loaded.hasServerFailure || imported.hasServerFailure { throw QuietExit(status: .server) }
        if failed > 0 { throw QuietExit(status: .refused) }
        guard loaded.types.values.allSatisfy({ $0.refused == 0 }) else {
            throw CommandFailure(
                .refused, "incomplete", "the counts of resources read and stored differ",
                hint: "the files may have changed during the load; run it again")
        }
    }

    private var warnings: [(key: String, value: Int)] { loaded.warnings.sorted { $0.key < $1.key } }
    private var types: [(key: String, value: LoadTally)] { loaded.types.sorted { $0.key < $1.key } }

    /// The table of counts by type, which ends a migration.
    private var reconciliation: [String] {
        guard loaded.isMigration else { return [] }
        let width = (types.map(\.key.count) + ["type".count]).max() ?? 0
        func row(_ name: String, _ cells: [String]) -> String {
            name + String(repeating: " ", count: width - name.count)
                + cells.map { String(repeating: " ", count: max(11 - $0.count, 1)) + $0 }.joined()
        }
        return ["", row("type", ["read", "stored", "unchanged", "refused"])]
            + types.map {
                row($0, [$1.read, $1.stored, $1.unchanged, $1.refused].map(String.init))
            }
    }

    private var lines: [String] {
        let files = Counted.text(imported.files, "file")
        let records = imported.stored
        let patients = Counted.text(imported.patients, "new patient")
        guard !isDryRun else {
            return [
                "dry run, nothing stored: \(files) checked, \(Counted.text(records, "record")) "
                    + "to store, \(patients), \(existing) already there, \(imported.queued) would "
                    + "wait for review, \(failed) failed"
                    + (skipped > 0 ? "; \(Counted.text(skipped, "other file")) not checked" : "")
            ]
        }
        if !packages.isEmpty, created + updated + existing + failed + imported.files == 0 {
            return []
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
        let failures = loaded.failures.map {
            FileImports.Remark(place: $0.place.description, key: $0.code, message: $0.message)
        }
        let counts = types.map { type, tally in
            JSONObject.report([
                "type": type, "read": tally.read, "stored": tally.stored,
                "unchanged": tally.unchanged, "refused": tally.refused,
            ])
        }
        return JSONObject.report([
            "created": created, "updated": updated, "existing": existing, "failed": failed,
            "documents": loaded.documents, "imported": imported.stored,
            "patientsCreated": imported.patients, "queued": imported.queued, "dryRun": isDryRun,
            "seconds": JSONValue.number(Self.tenths(seconds)),
            "perSecond": JSONValue.number(Self.tenths(perSecond)),
            "failures": Self.json(failures + imported.failures, key: "code"),
            "waiting": Self.json(imported.waiting, key: "id"), "packages": packages,
            "types": counts, "warnings": warnings.map { JSONObject(["message": $0, "count": $1]) },
        ]).bytes
    }

    private static func json(_ remarks: [FileImports.Remark], key: String) -> [JSONObject] {
        remarks.map { .report(["place": $0.place, key: $0.key, "message": $0.message]) }
    }

    /// A JSON number with one decimal place.
    private static func tenths(_ value: Double) -> String {
        let scaled = Int((min(value, 1e12) * 10).rounded())
        return "\(scaled / 10).\(scaled % 10)"
    }
}
