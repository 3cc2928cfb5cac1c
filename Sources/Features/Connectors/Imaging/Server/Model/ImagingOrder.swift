package import CairnKit
package import ImagingParser

/// A ServiceRequest with the numbers that a worklist gives a scanner, and by which its study finds
/// the order again. Numbers that the order does not state follow from its record's identifier.
package struct ImagingOrder: Sendable {
    package let json: JSONView
    package let row: VersionRow

    static let type = "ServiceRequest"
    /// UIDs that are one number of 128 bits (PS3.5 annex B.2).
    private static let root = "2.25."
    /// The length of the type `SH`.
    fileprivate static let accessionLengthMax = 16

    package init(_ stored: StoredVersion) throws {
        json = try stored.parsed()
        row = stored.row
    }

    /// The StudyInstanceUID of each requested procedure; at least one.
    package var studyUIDs: [String] {
        let stated = json.identifiers.compactMap {
            $0.value(in: Study.uidSystem)?.replacing("urn:oid:", with: "")
        }
        .filter { DICOMFile.isUID($0.utf8) }
        guard stated.isEmpty else { return stated }
        return [Self.root + String(row.record.bytes.reduce(UInt128(0)) { $0 << 8 | UInt128($1) })]
    }

    /// At least one. A number that is too long is not cut, since it could then be another order's.
    package var accessions: [String] {
        ["ACSN", "FILL"].map { numbers($0).filter { $0.fits(Self.accessionLengthMax) } }
            .first { !$0.isEmpty } ?? [Self.accession(of: row.record)]
    }

    /// The identifiers with a type of HL7 table 0203, such as `PLAC`.
    package func numbers(_ type: String) -> [String] {
        json.identifiers.filter { $0.json.codes("type").contains(type) }.compactMap(\.value)
    }

    /// Another hospital may use the same accession number, unless it is a generated one.
    fileprivate func isUniquelyNamed(in instance: IncomingInstance) -> Bool {
        studyUIDs.contains(instance.study)
            || Self.accession(of: row.record) == instance.attributes[.accessionNumber]
    }

    fileprivate static func accession(of record: Identifier) -> String {
        "\(record)".suffix(accessionLengthMax).uppercased()
    }

    fileprivate static func record(behind uid: String) -> Identifier? {
        guard uid.hasPrefix(root), let number = UInt128(uid.dropFirst(root.count)) else {
            return nil
        }
        return withUnsafeBytes(of: number.bigEndian) { Identifier(raw: $0) }
    }
}

/// Matches incoming studies with the orders that the caller may see, and finds an order's patient.
/// It writes no audit events.
package struct ImagingOrderMatcher: Sendable {
    let reader: RecordReader
    private var records: Records { reader.records }

    package init(_ reader: RecordReader) { self.reader = reader }

    /// A patient's newest orders, among which an accession number is sought.
    private static let ordersMax = 1_000

    /// `nil` if the patient is hidden. A caller that shows them MUST `note` the read.
    package func patient(of order: ImagingOrder) async throws -> OrderedPatient? {
        try await patient(order.json.reference("subject"))
    }

    /// The same for the subject of any record.
    package func patient(_ subject: ReferenceView?) async throws -> OrderedPatient? {
        var next = subject
        var numbers = Set<String>()
        var chain = [Identifier]()
        for _ in 0..<PatientLink.chainMax {
            guard let id = next?.id(ofType: "Patient"),
                let found = try reader.referenced(type: "Patient", id: id)
            else { break }
            let json = try await records.open(found.row, for: .decided, isDecided: true).parsed()
            numbers.formUnion(json.identifiers.compactMap(\.value) + [id])
            next = json.survivorLinks.first?.other
            chain.append(found.row.record)
            guard next == nil else { continue }
            return OrderedPatient(found: found, json: json, records: chain, numbers: numbers)
        }
        return nil
    }

    /// Whether a scanner names an order's patient. It may have read the worklist before a merge or
    /// a correction.
    ///
    /// - Parameter isUnique: whether the order is certain.
    package func names(_ patient: OrderedPatient, _ other: TextDataSet, isUnique: Bool) async throws
        -> Bool
    {
        if patient.isNamed(in: other, isUnique: isUnique) { return true }
        var former = patient
        for row in try patient.records.flatMap({ try records.index.history(record: $0) })
        where !row.deleted {
            former.json = try await records.open(row, for: .rule, isDecided: true).parsed()
            // A version without a name or a birth date would agree with anybody.
            if former.isNamed(in: other, isUnique: false) { return true }
        }
        return false
    }

    /// The patient whose order an instance carries out, if it also names that patient.
    func orderedPatient(of instance: IncomingInstance) async throws -> OrderedPatient? {
        var patients: [Identifier: OrderedPatient] = [:]
        for order in try await orders(named: instance) {
            guard let patient = try await patient(of: order), patient.found.data.share == nil,
                try await names(
                    patient, TextDataSet(json: instance.attributes.byTag),
                    isUnique: order.isUniquelyNamed(in: instance))
            else { continue }
            patients[patient.found.row.record] = patient
        }
        return patients.count == 1 ? patients.values.first : nil
    }

    /// References to the orders that a patient's new study carries out.
    ///
    /// - Throws: `Unmappable` if its UID is of another patient's order, unless a person chose.
    func orders(of instance: IncomingInstance, patient id: String, isChosen: Bool) async throws
        -> [String]
    {
        var own: [String] = []
        for order in try await orders(named: instance) {
            guard let ordered = try await patient(of: order)?.found.row.fhirID else { continue }
            guard ordered == id || isChosen || !order.studyUIDs.contains(instance.study) else {
                throw Unmappable("The order with this study UID \(Unmappable.contested).")
            }
            if ordered == id { own.append(order.row.reference) }
        }
        return own
    }

    /// By the study's UID, or else by its accession number.
    private func orders(named instance: IncomingInstance) async throws -> [ImagingOrder] {
        let byUID = try await orders(study: instance.study)
        guard byUID.isEmpty, let number = instance.attributes.line(.accessionNumber) else {
            return byUID
        }
        var found = try orders([.token(parameter: "identifier", anyOf: [.anySystem(code: number)])])
        // A generated number is not in the index.
        if found.isEmpty, number.count == ImagingOrder.accessionLengthMax,
            let id = instance.attributes[.patientID]
        {
            let subject = IndexLink(parameter: "subject", type: "Patient")
            let named: [IndexClause] = [
                .fhirId(anyOf: [id]),
                .token(parameter: "identifier", anyOf: [.anySystem(code: id)]),
            ]
            found = try orders([.chain(subject, .any(named))]).filter {
                ImagingOrder.accession(of: $0.row.record) == number
            }
        }
        return try await opened(found).filter { $0.accessions.contains(number) }
    }

    private func orders(study uid: String) async throws -> [ImagingOrder] {
        let stated = ["urn:oid:\(uid)", uid].map {
            TokenMatch.exact(system: Study.uidSystem, code: $0)
        }
        var found = try orders([.token(parameter: "identifier", anyOf: stated)])
        if found.isEmpty, let record = ImagingOrder.record(behind: uid) {
            found = try orders([.record(anyOf: [record])])
        }
        // An order for the wrong patient is cancelled, and placed again with the same UID.
        let all = try await opened(found)
        let standing = all.filter {
            !["revoked", RecordStatus.enteredInError].contains($0.json["status"]?.string)
        }
        return standing.isEmpty ? all : standing
    }

    /// This member's own. A copy is destroyed when its share ends.
    private func orders(_ clauses: [IndexClause]) throws -> [FoundRecord] {
        let query = IndexQuery(
            type: ImagingOrder.type, clauses: clauses, sort: .lastUpdatedDescending,
            limit: Self.ordersMax)
        return try records.index.rows(query, in: reader.scope).filter { $0.data.share == nil }
    }

    private func opened(_ orders: [FoundRecord]) async throws -> [ImagingOrder] {
        try await records.open(orders.map(\.row), for: .rule, isDecided: true, room: nil).map(
            ImagingOrder.init)
    }
}

extension String {
    /// Whether it survives as one DICOM value of this length, in any character set.
    package func fits(_ length: Int) -> Bool {
        (1...length).contains(utf8.count)
            && utf8.allSatisfy { (0x20...0x7e).contains($0) && $0 != 0x5c }
    }
}
