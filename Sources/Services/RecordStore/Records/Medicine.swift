package import Contracts
package import FHIR
package import LedgerCore
import NodeSupport
import Synchronization

/// Resolves the name of a Medication that a prescription references. Its id means nothing to a
/// reader, and it has no patient, so it is not shared with other members.
package enum Medicine {
    /// The key of the name among a shared version's references. Older nodes ignore it there,
    /// whereas they would refuse a new field. No real reference contains a space.
    package static let mark = "medicine by name"

    /// A Medication's name and sensitivity.
    package struct Found: Sendable {
        package let record: Identifier
        package let name: String
        /// How sensitive it is to say that somebody takes it.
        package let classes: Choice<Sensitivity>

        /// Longest name kept, in Unicode scalars.
        private static let nameMax = 256

        init(_ record: Identifier, _ name: String, _ classes: Choice<Sensitivity>) {
            self.record = record
            self.name = String(String.UnicodeScalarView(name.unicodeScalars.prefix(Found.nameMax)))
            self.classes = classes
        }
    }

    /// The id of the Medication that a prescription references; `nil` if it has a `display`.
    package static func id(in stored: StoredVersion) throws -> String? {
        guard stored.sidecar.form == .fhirJSON, stored.sidecar.type.hasPrefix("Medication"),
            let reference = try stored.parsed().reference("medicationReference"),
            reference.json["display"] == nil
        else { return nil }
        return reference.id(ofType: "Medication")
    }

    /// Adds an edit that inserts the name as the reference's `display`.
    ///
    /// - Parameters:
    ///   - resource: as its author sent it.
    ///   - edits: the existing edits, in order.
    package static func naming(_ name: String, in resource: JSONView, _ edits: [Edit]) -> [Edit] {
        guard let medicine = resource["medicationReference"], medicine["display"] == nil,
            let reference = medicine["reference"]
        else { return edits }
        var quoted = JSONWriter()
        quoted.string(name)
        let display = Edit(
            offset: reference.range.upperBound - resource.range.lowerBound, deleted: 0,
            inserted: Array(#","display":"#.utf8) + quoted.bytes)
        return (edits + [display]).sorted { $0.offset < $1.offset }
    }
}

/// The Medications that a page has looked up, by id: many prescriptions name the same one.
package final class KnownMedicines: Sendable {
    /// `nil` for those that have no name, or do not open.
    private let known = Mutex<[String: Medicine.Found?]>([:])

    /// `nil` for one that was not looked up yet.
    package subscript(id: String) -> Medicine.Found?? { known.withLock { $0[id] } }

    /// Caches a result, and returns whether it is the first for this id.
    package func keep(_ found: Medicine.Found?, _ id: String) -> Bool {
        known.withLock { $0.updateValue(found, forKey: id) == nil }
    }

    package init() {}
}

extension Records {
    /// The Medication to which a prescription refers; `nil` where it says the name itself, or there
    /// is none here.
    package func medicine(of stored: StoredVersion) async throws -> Medicine.Found? {
        guard let id = try Medicine.id(in: stored) else { return nil }
        return try await medicine(id)
    }

    /// How sensitive it is to take the medicines among some records.
    ///
    /// - Parameter names: `Type/id`.
    package func classes(ofMedicines names: [String]) async throws -> Choice<Sensitivity> {
        var classes = Choice<Sensitivity>.none
        for name in names where name.hasPrefix("Medication/") {
            let id = String(name.dropFirst("Medication/".count))
            classes.bits |= try await medicine(id)?.classes.bits ?? 0
        }
        return classes
    }

    /// A Medication by its id; `nil` where there is none here, or it neither has a name nor is
    /// sensitive. Throws while it is unreachable, so that a prescription does not miss its label.
    package func medicine(_ id: String) async throws -> Medicine.Found? {
        guard let row = try index.current(type: "Medication", fhirID: id), !row.deleted else {
            return nil
        }
        let medicine: JSONView
        do {
            medicine = try await open(row, for: .bookkeeping, isDecided: true).parsed()
        } catch let error as NodeError where error.code == .damaged || error.code == .gone {
            // A damaged Medication must not block the prescription.
            return nil
        }
        let name = medicine["code"]?.concept
        let classes = SensitivityLabel(of: medicine, by: sensitivity).codes
        guard name != nil || !classes.isEmpty else { return nil }
        return Medicine.Found(row.record, name ?? row.reference, Choice(names: classes))
    }
}
