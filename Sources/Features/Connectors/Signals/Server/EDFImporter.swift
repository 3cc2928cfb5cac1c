import CairnKit
import SignalsParser

/// Files an EDF or BDF recording as a DocumentReference, with the heart rate if it has an ECG.
struct EDFImporter: Importer {
    let format = ImportFormat(
        name: "edf", title: "EDF recording", mediaType: Recording.mediaType, isText: false,
        bytesMax: EDFImporter.bytesMax, readsRanges: true)

    /// An import reads the whole file, which must be within `Recording.readBytesMax`.
    private static let bytesMax = 2_000 << 20
    private static let documentURL = "urn:uuid:edf00000-0000-4000-8000-000000000001"

    func recognises(_ head: [UInt8]) -> Bool { EDFHeader.recognises(head) }

    func read(_ input: ImportInput) async throws -> ImportItem {
        try await Recording.refusingMalformed { try await item(input) }
    }

    /// Replaces the patient field with EDF+'s "unknown". The FHIR record says whose recording it
    /// is.
    func rewriting(_ input: ImportInput, for patient: JSONView) -> ImportInput? {
        let field = Array("X X X X".utf8)
        return input.overwriting(at: 8, with: field + repeatElement(0x20, count: 80 - field.count))
    }

    private func item(_ input: ImportInput) async throws -> ImportItem {
        let recording = try await Recording(sizeBytes: input.sizeBytes) { range in
            try await input.large?.read(range) ?? Array(input.bytes[range])
        }
        let header = recording.header
        // This checks every time stamp and annotation.
        _ = try await recording.annotations()
        let seconds = try await recording.seconds()
        var rate = HeartRate?.none
        var warnings = header.warnings
        if let lead = EDFChannel.rhythmLead(among: header.channels) {
            let found = try await recording.heartRate(of: lead, span: 0..<seconds)
            // A few artefacts on a loose electrode must not become the rate of a whole night.
            if found.perMinute != nil,
                found.analysedSeconds >= Double(header.recordCount) * header.recordSeconds / 2
            {
                rate = found
            } else {
                warnings.append(
                    "no heart rate is stored: channel \(lead.number) has too few clear beats")
            }
        }
        let sizeBytes = input.sizeBytes
        let name = input.source
        var item = ImportItem(patient: Self.patient(header.patient).bytes, title: header.format) {
            [rate] context in
            let document = recording.document(
                binary: context.original, sizeBytes: sizeBytes, name: name, seconds: seconds,
                patient: context.patient)
            let observation = rate.flatMap {
                recording.observation(
                    $0, document: Self.documentURL,
                    patient: context.patient)
            }
            return [.creating("DocumentReference", document, fullURL: Self.documentURL)]
                + [observation].compactMap { $0 }
        }
        // A bare code is often a study's running number, which makes no patient record.
        let isNamed = header.patient.family != nil && header.patient.birthDate != nil
        item.authority = isNamed ? .describes : .refers
        item.warnings = warnings
        return item
    }

    private static func patient(_ patient: EDFPatient) -> JSONObject {
        // The code has no issuer. Alone, it would match whoever has that number elsewhere.
        let code = patient.family == nil && patient.birthDate == nil ? nil : patient.code
        return JSONObject([
            "resourceType": "Patient",
            "identifier": code.map { [JSONObject(["value": $0])] },
            "name": patient.family.map { [JSONObject(["family": $0, "given": patient.given])] },
            "gender": patient.gender, "birthDate": patient.birthDate,
        ])
    }
}
