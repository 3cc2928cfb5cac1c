package import CairnKit
package import ImagingParser

/// Storage, query and retrieval for DICOM networking, by the same code as DICOMweb. Its caller
/// settles the reader's audit trail.
package struct ImageArchive: Sendable {
    /// QueryRetrieveLevel, from the top.
    package enum Level: String, Sendable, CaseIterable {
        case patient = "PATIENT"
        case study = "STUDY"
        case series = "SERIES"
        case image = "IMAGE"

        /// The attribute that identifies an entity of this level.
        package var uniqueKey: DICOMTag {
            switch self {
            case .patient: .patientID
            case .study: .study
            case .series: .series
            case .image: .sopInstance
            }
        }
    }

    /// The answer to a query.
    package struct Matches: Sendable {
        package var found: [TextDataSet] = []
        /// Whether a key with a value took no part in matching.
        package var ignoresKeys = false
        /// Why matches may be missing.
        package var gap: String?

        package init() {}
    }

    /// An instance that the caller may read.
    package struct Instance: Sendable {
        package let sopClass, uid: String
        /// In which it needs no conversion.
        package let syntax: TransferSyntax
        fileprivate let file: StoredFile
        fileprivate let reader: RecordReader
        fileprivate let survivor: [DICOMTag: String]?

        package var sizeBytes: Int { file.sizeBytes }

        /// - Parameter wanted: the stored syntax, or explicit or implicit little endian.
        package func dataSet(in wanted: TransferSyntax) async throws -> [UInt8] {
            var bytes = try await reader.head(of: file, bytes: file.sizeBytes)
            if let survivor { bytes = try DICOMFile(checking: bytes).renamed(to: survivor) }
            if wanted != syntax, syntax != .explicitLittleEndian {
                bytes = try await PixelTools.uncompressed(bytes, from: syntax)
            }
            if wanted != syntax, wanted == .implicitLittleEndian {
                bytes = try await PixelTools.run("dcmconv", ["+ti"], bytes)
            }
            return try DICOMFile.dataSet(of: bytes, SystemLibraries())
        }
    }

    private let reader: RecordReader

    private static let ofPatient = Set(Attributes.ofPatient + [.sex])

    package init(_ reader: RecordReader) { self.reader = reader }

    /// Returns once a file is durable: `nil` if it is filed, or else why it is not served.
    ///
    /// - Parameter uid: the SOPInstanceUID that the sender announced.
    package func store(_ file: [UInt8], uid: String, source: String) async throws -> String? {
        let (instance, services) = (try IncomingInstance(file), reader.access.services)
        guard instance.uid == uid else {
            throw DICOMError("SOPInstanceUID differs between the command and the data set")
        }
        var store = InstanceStore(
            importer: services[DICOMImporter.self], intake: services[IntakeService.self],
            reader: reader)
        store.source = source
        switch try await store.store([instance])[0] {
        case .stored: return nil
        case .queued(let reason): return "In the intake queue. \(reason)"
        case .rejected: return "Stored, but withheld: a rejection note names it"
        case .failed(let error): throw error
        }
    }

    /// The entities of a level that match, with those of the keys that they have.
    package func find(_ keys: TextDataSet, at level: Level) async throws -> Matches {
        let searched: AttributeQuery.Level =
            level == .image ? .instance : level == .series ? .series : .study
        var (matches, parameters) = (Matches(), [(name: String, value: String)]())
        for (tag, key) in keys.attributes {
            if key.type != .sq, AttributeQuery.Level(of: tag) <= searched || tag == .modality {
                parameters.append((tag.hex, key.text))
            } else {
                parameters.append(("includefield", tag.hex))
                matches.ignoresKeys = matches.ignoresKeys || !key.isUniversal
            }
        }
        let wanted = Set(keys.attributes.keys).union([level.uniqueKey]).subtracting([.retrieveURL])
        var patients = Set<[String?]>()
        let isCut = try await search(parameters, searched) { attributes, study, _ in
            var kept = attributes.keeping(wanted)
            if level == .patient {
                // After a merge, the studies of two Patients have the same details.
                let own = [study.patient, attributes[.patientID]]
                let names = [own, Attributes.ofPatient.map { attributes[$0] }]
                defer { patients.formUnion(names) }
                guard patients.isDisjoint(with: names) else { return }
                kept = kept.keeping(Self.ofPatient)
            }
            matches.found.append(TextDataSet(json: kept.byTag))
        }
        matches.gap = isCut ? "There may be more matches; narrow the query" : nil
        return matches
    }

    /// The instances that the unique keys name; `nil` if there are more than one search returns.
    package func instances(_ keys: TextDataSet, at level: Level) async throws -> [Instance]? {
        guard let own = keys.attributes[level.uniqueKey]?.text,
            own.contains(where: { !",\\".contains($0) }),
            !own.contains(where: "*?".contains)
        else { throw DICOMError("\(level.uniqueKey.text) is required, without wildcards") }
        let tags =
            Level.allCases.prefix { $0 != level }.map(\.uniqueKey) + [
                level.uniqueKey, .issuerOfPatientID,
            ]
        var named: [(sopClass: String, study: Study, instance: Study.Instance)] = []
        var patients = Set<String?>()
        let isCut = try await search(
            tags.map { ($0.hex, keys.attributes[$0]?.text ?? "") }, .instance
        ) {
            attributes, study, instance in
            patients.insert(attributes[.issuerOfPatientID])
            if let instance { named.append((attributes[.sopClass] ?? "", study, instance)) }
        }
        guard level != .patient || patients.subtracting([nil]).count < 2 else {
            throw DICOMError("several issuers have this PatientID; add IssuerOfPatientID")
        }
        guard !isCut else { return nil }
        var instances: [Instance] = []
        var (last, survivor): (VersionRow?, [DICOMTag: String]?) = (nil, nil)
        for (sopClass, study, instance) in named {
            if study.row != last {
                (last, survivor) = (
                    study.row, try await MergedPatients(reader: reader).survivor(of: study)
                )
            }
            let isInflated = survivor != nil && instance.file.syntax == .deflated
            instances.append(
                Instance(
                    sopClass: sopClass, uid: instance.uid,
                    syntax: isInflated ? .explicitLittleEndian : instance.file.syntax,
                    file: try await reader.studies.stored(instance.file), reader: reader,
                    survivor: survivor
                ))
        }
        return instances
    }

    /// Returns whether results were cut off.
    private func search(
        _ parameters: [(name: String, value: String)], _ level: AttributeQuery.Level,
        take: (Attributes, Study, Study.Instance?) -> Void
    ) async throws -> Bool {
        let query = try AttributeQuery(parameters, level: level, within: [])
        return try await StudySearch(reader: reader, root: "").run(query, level, take: take)
            != .complete
    }
}

extension TextDataSet {
    /// Reads a data set that has no file meta information.
    package init(_ bytes: [UInt8], _ syntax: TransferSyntax) throws {
        try self.init(bytes, syntax, SystemLibraries())
    }
}
