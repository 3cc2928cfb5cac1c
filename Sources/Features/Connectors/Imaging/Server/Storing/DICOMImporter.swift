import CairnKit
import ImagingParser

/// Files one instance with its patient: for `cairn load`, the queue, and a study's first instance.
struct DICOMImporter: Importer {
    let records: Records
    /// Orders the STOW-RS requests for one study, by its `locks`.
    let turns = KeyedMutex()

    /// More than the connections over which a sender stores one study.
    private static let lockStripes = 16
    /// A note usually names one study, and all change in one transaction.
    private static let rejectedStudiesMax = 16

    let format = ImportFormat(
        name: "dicom", title: "DICOM instance", mediaType: InstanceFile.mediaType, isText: false,
        bytesMax: DICOMLimits.streamedBytesMax, readsRanges: true)

    /// A study's locks. An addendum takes only those of its instances, so that several can share a
    /// commit. Any other change takes all.
    static func locks(study uid: String, instances: [String]? = nil) -> [String] {
        let stripes = instances?.map { abs($0.hashValue % lockStripes) } ?? Array(0..<lockStripes)
        return Set(stripes).map { "study \(uid) \($0)" }
    }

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
        var instance = try await instance(input)
        instance.origin = InstanceOrigin(input.options)
        return try await item(instance, isChosen: input.patient != nil)
    }

    private func instance(_ input: ImportInput) async throws -> IncomingInstance {
        guard let large = input.large else { return try IncomingInstance(input.bytes) }
        do { return try await IncomingInstance(streaming: large) } catch let error as NodeError
            where error.code == .unprocessable && !large.isStreamed
        {
            // Such as a deflated one. No memory is reserved for it, so they are read in turn.
            let turn = await turns.take(["whole file"])
            defer { turn.end() }
            return try await IncomingInstance(reading: large)
        }
    }

    /// - Parameter isChosen: whether a person chose the patient.
    func item(_ instance: IncomingInstance, isChosen: Bool = false) async throws -> ImportItem {
        let described = try await instance.description(in: records)
        let patient = try await studyPatient(instance) ?? described.patient
        let modality = instance.attributes.line(.modality) ?? "OT"
        var item = ImportItem(patient: patient, title: modality) { context in
            instance.rejection == nil
                ? try await adding(instance, context, isChosen: isChosen)
                : try await rejecting(by: instance, context, isChosen: isChosen)
        }
        item.authority = described.authority
        // Release 0.5.0 stored notes without applying them, so those must not count as repeats.
        item.key = instance.digest + (instance.rejection == nil ? "" : " rejection")
        item.locks = Self.locks(study: instance.study)
        if let note = instance.rejection {
            item.provides = note.instances.keys.map { "rejection \($0)" }
            item.warnings = ["The instances that it names are rejected \(note.reason), and hidden."]
        }
        return item
    }

    private func adding(_ instance: IncomingInstance, _ context: ImportContext, isChosen: Bool)
        async throws -> [JSONObject]
    {
        let reader = context.reader
        let study = try await study(instance.study, for: instance, context, isChosen: isChosen)
        let isRejected = study?.rejected.contains(instance) == true
        if isRejected { context.warn(RejectedInstances.warning) }
        guard var update = StudyUpdate(study, adding: [(instance, context.original)]) else {
            guard let study else { return [] }
            return [.unchanged(study.row.reference)]
                + (isRejected
                    ? [StudyUpdate.withholding([context.original], of: study, reader)] : [])
        }
        if !isChosen, !isRejected,
            let other = try await reader.studies.otherStudy(
                with: [instance.uid], than: instance.study)
        {
            throw Unmappable(
                "Another study has an instance with this UID, and perhaps \(Unmappable.contested). "
                    + "Reject or correct that one, or choose the patient to keep both.",
                awaiting: ["rejection \(other)"])
        }
        if study == nil || study?.isEmptied == true && !isRejected {
            update.orders = try await ImagingOrderMatcher(reader).orders(
                of: instance, patient: context.patientID, isChosen: isChosen)
        }
        if study == nil, !isChosen, let patient = context.existing,
            try await WrongEntries(
                subjects: reader.combined(patient.record).subjects, records: records
            )
            .mayInclude(instance, of: update.orders)
        {
            throw Unmappable(
                "A scanner used this patient's worklist entry by mistake, so the image perhaps "
                    + "\(Unmappable.contested).")
        }
        return try update.entries(patient: context.patient, reader)
    }

    private func rejecting(by note: IncomingInstance, _ context: ImportContext, isChosen: Bool)
        async throws -> [JSONObject]
    {
        let uids = note.rejection?.instances.keys.sorted() ?? []
        guard (1...Self.rejectedStudiesMax).contains(uids.count),
            uids.allSatisfy({ DICOMFile.isUID($0.utf8) })
        else {
            throw Unmappable(
                "A rejection note must name instances of 1 to \(Self.rejectedStudiesMax) studies, "
                    + "by valid UIDs.")
        }
        var entries: [JSONObject] = []
        for uid in uids {
            let study = try await study(uid, for: note, context, isChosen: isChosen)
            let some = (note.rejection?.instances[uid] ?? []).sorted().prefix(
                MetadataFile.instancesMax)
            if study == nil, !isChosen,
                try await context.reader.studies.otherStudy(with: Array(some), than: uid) != nil
            {
                throw Unmappable(
                    "The rejected instances are in another study than the note says, which perhaps "
                        + "\(Unmappable.contested).")
            }
            entries += try await StudyUpdate(
                study, uid: uid, applying: Rejection(note, study: uid), context.reader
            )
            .entries(patient: context.patient, context.reader)
        }
        return entries
    }

    /// The study that an instance changes; `nil` for one to create.
    ///
    /// - Throws: `Unmappable` unless it is the same patient's.
    private func study(
        _ uid: String, for instance: IncomingInstance, _ context: ImportContext, isChosen: Bool
    ) async throws -> Study? {
        // After a merge, the study still names the Patient that was replaced.
        let person = try context.existing.map { try context.reader.combined($0.record) }
        guard let study = try await context.reader.studies.ownStudy(uid: uid) else {
            // A second study with this UID would hide nothing, or split the restricted one.
            if let hidden = try records.studies.find(uid: uid, in: .whole).first,
                instance.rejection != nil || !instance.classes.isEmpty
                    || !hidden.data.sensitivity.codes.isEmpty,
                hidden.data.share == nil, let subject = hidden.data.subject,
                person?.subjects.contains(subject) == true
            {
                throw NodeError(
                    .forbidden, "you may not change the study with this UID",
                    hint: "send it as somebody who may read this patient's restricted records")
            }
            return nil
        }
        guard !study.isWithdrawn else {
            throw Unmappable("The study with this UID is marked as entered in error.")
        }
        guard
            person?.ids.contains(where: { study.patient == "Patient/\($0)" }) == true
                || !isChosen && uid == instance.study && study.hasPatient(of: instance)
        else {
            let remedy = study.isEmptied ? " Send the images again with a new study UID." : ""
            throw Unmappable("The study with this UID \(Unmappable.contested).\(remedy)")
        }
        if isChosen, try await namesFormerPatient(instance, of: study) {
            throw Unmappable(
                "The study was moved, and this file's header \(Unmappable.contested). "
                    + "Correct it at its source, and send it again.")
        }
        return study
    }

    private func namesFormerPatient(_ instance: IncomingInstance, of study: Study) async throws
        -> Bool
    {
        guard !study.hasPatient(of: instance),
            try records.index.found(record: study.row.record).map(records.moves.wasMoved) == true,
            let first = try records.index.version(record: study.row.record, 1)
        else { return false }
        return try Study(try await records.open(first, for: .rule)).hasPatient(of: instance)
    }

    /// The Patient with whom the study is filed, so that staff choose once for all its instances.
    /// It is used for matching only, and never shown.
    private func studyPatient(_ instance: IncomingInstance) async throws -> [UInt8]? {
        guard let found = try records.studies.find(uid: instance.study, in: .whole).first,
            found.data.share == nil
        else { return nil }
        let study = try Study(try await records.open(found.row, for: .rule))
        guard study.hasPatient(of: instance),
            case .relative("Patient", let id, _) = ReferenceTarget(study.patient ?? ""),
            let row = try records.index.current(type: "Patient", fhirID: id), !row.deleted
        else { return nil }
        return try await records.open(row, for: .rule).served()
    }
}
