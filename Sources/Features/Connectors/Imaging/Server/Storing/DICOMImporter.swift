import FHIR
import ImagingParser
import Intake
import NodeSupport
import RecordStore
import SearchIndex

/// Files one instance with its patient: for `cairn load`, the queue, and a study's first instance.
struct DICOMImporter: Importer {
    let records: Records
    /// STOW-RS requests change one study one at a time.
    let turns = KeyedMutex()

    let format = ImportFormat(
        name: "dicom", title: "DICOM instance", mediaType: InstanceFile.mediaType, isText: false,
        bytesMax: DICOMLimits.instanceBytesMax)

    func recognises(_ head: [UInt8]) -> Bool {
        DICOMFile.hasPrefix(head) || Self.isBareDataSet(head)
    }

    /// Without its preamble it is refused with that reason, and not stored as an unknown file.
    private static func isBareDataSet(_ head: [UInt8]) -> Bool {
        let first: [[UInt8]] = [[8, 0, 5, 0], [8, 0, 0, 0], [8, 0, 8, 0], [2, 0, 0, 0]]
        return (0...1).contains { first.contains(Array(head.dropFirst($0).prefix(4))) }
            && head.contains(Array("1.2.840.10008.".utf8))
    }

    func read(_ input: ImportInput) async throws -> ImportItem {
        try await item(try IncomingInstance(input.bytes), isChosen: input.patient != nil)
    }

    /// - Parameter isChosen: whether a person chose the patient.
    func item(_ instance: IncomingInstance, isChosen: Bool = false) async throws -> ImportItem {
        let patient = try await studyPatient(instance) ?? instance.patient.bytes
        let modality = instance.attributes.line(.modality) ?? "OT"
        var item = ImportItem(patient: patient, title: modality) { context in
            let study = try await context.reader.ownStudy(uid: instance.study)
            if let study {
                guard !study.isWithdrawn else {
                    throw Unmappable("The study with this UID is marked as entered in error.")
                }
                // After a merge, the study still names the Patient that was replaced.
                let fits =
                    study.patient == context.patient || !isChosen && study.hasPatient(of: instance)
                guard fits else {
                    throw Unmappable("The study with this UID \(Unmappable.contested).")
                }
                if isChosen, try await namesFormerPatient(instance, of: study) {
                    throw Unmappable(
                        "The study was moved, and this file's header \(Unmappable.contested). "
                            + "Correct it at its source, and send it again.")
                }
            }
            return try StudyUpdate(study, adding: [(instance, context.original)])?
                .entries(patient: context.patient) ?? study.map { [.unchanged($0.row.reference)] }
                ?? []
        }
        (item.key, item.locks) = (instance.digest, ["study \(instance.study)"])
        return item
    }

    private func namesFormerPatient(_ instance: IncomingInstance, of study: Study) async throws
        -> Bool
    {
        guard !study.hasPatient(of: instance),
            try records.index.found(record: study.row.record).map(records.wasMoved) == true,
            let first = try records.index.version(record: study.row.record, 1)
        else { return false }
        return try Study(try await records.open(first)).hasPatient(of: instance)
    }

    /// The Patient with whom the study is filed, so that staff choose once for all its instances.
    /// It is used for matching only, and never shown.
    private func studyPatient(_ instance: IncomingInstance) async throws -> [UInt8]? {
        guard let found = try records.studies(uid: instance.study, in: .whole).first,
            found.data.share == nil
        else { return nil }
        let study = try Study(try await records.open(found.row))
        guard study.hasPatient(of: instance),
            case .relative("Patient", let id, _) = ReferenceTarget(study.patient ?? ""),
            let row = try records.index.current(type: "Patient", fhirID: id), !row.deleted
        else { return nil }
        return try await records.open(row).served()
    }
}
