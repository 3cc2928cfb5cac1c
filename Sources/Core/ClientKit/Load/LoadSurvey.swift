import FHIR
import LedgerCore

/// What the files of a load contain, found in one pass before anything is sent.
///
/// A load may have millions of resources, so it keeps hashes of their ids.
struct LoadSurvey: Sendable {
    /// The number of resources of each type.
    private(set) var read: [String: Int] = [:]
    /// The same without the files that repeat another.
    private(set) var readOnce: [String: Int] = [:]
    /// Whether the file that is being read repeats another.
    private var isRepeating = false
    /// By the hash of a resource's target, how many of its occurrences are exported versions.
    private var versionCounts: [Int: Int] = [:]
    /// The hashes of targets with the source's version ids.
    private var versions: Set<Int> = []
    /// The last position of each repeated resource.
    private var last: [String: LoadPlace] = [:]

    /// The ids of the Patients whom the resources are about.
    private var subjects: Set<String> = []

    /// Whether any resource has a version id or date from another server.
    private(set) var hasVersions = false
    /// Whether a Patient is written under its id without those, or by a batch or transaction.
    private(set) var hasPlainPatients = false
    /// Signs that a download failed or is incomplete.
    private(set) var warnings: Set<String> = []

    /// The survey of no files.
    init() {}

    init(_ plan: LoadPlan) {
        let files = LoadPlan.Phase.allCases.flatMap { plan.phases[$0] ?? [] }
        var empty = Set(files.filter { $0.kind == .lines }.map(\.path))
        var reader = LoadWorkReader(files)
        var paths = [Digest: String]()
        while let work = reader.next() {
            empty.remove(work.place.path)
            isRepeating = false
            switch work {
            case .entry(let place, let digest, let content, _):
                let first = paths[digest] ?? place.path
                paths[digest] = first
                isRepeating = first != place.path
                if isRepeating { warnings.insert("\(place.path) is the same as \(first)") }
                add(try? JSONDocument(parsing: content).root, at: place)
            case .file(let file):
                countWrites(try? JSONDocument(input: file.json()).root)
            case .document:
                count("Binary")
                count("DocumentReference")
            case .unreadable: break
            }
        }
        warnings.formUnion(empty.map { "\($0) is empty" })
        if reader.pages.areIncomplete {
            warnings.insert("the files are pages of a longer result; download every `next` link")
        }
    }

    private mutating func countWrites(_ bundle: JSONView?) {
        let entries = try? bundle.map { try BundleReader($0) }?.entries
        if let bundle, !Loader.patientsPut(by: bundle).isEmpty { hasPlainPatients = true }
        // The node may give a Bundle's own Patients new ids.
        let created = Set(
            (entries ?? []).filter { $0.resource?.resourceType == "Patient" }
                .compactMap { $0.resource?["id"]?.string })
        for entry in entries ?? [] where BundleWrites.writes(entry) {
            count(entry.request?.interaction.type)
            if let subject = entry.resource.flatMap({ PatientCompartment.subject(of: $0) }),
                case .relative("Patient", let id, _) = ReferenceTarget(subject),
                !created.contains(id)
            {
                subjects.insert(id)
            }
        }
    }

    private mutating func count(_ type: String?) {
        let name = LoadTally.name(type)
        read[name, default: 0] += 1
        if !isRepeating { readOnce[name, default: 0] += 1 }
    }

    private mutating func add(_ resource: JSONView?, at place: LoadPlace) {
        if let resource, Loader.isRequest(resource, at: place) { return countWrites(resource) }
        count(resource?.resourceType)
        if let subject = resource.flatMap({ PatientCompartment.subject(of: $0) }),
            case .relative("Patient", let id, _) = ReferenceTarget(subject)
        {
            subjects.insert(id)
        }
        guard let resource, let target = Loader.target(of: resource) else { return }
        if contains(target) { last[target] = place }
        let source = SourceVersion(statedBy: resource)
        versionCounts[target.hashValue, default: 0] += source == nil ? 0 : 1
        hasVersions = hasVersions || source != nil
        if source == nil, resource.resourceType == "Patient" { hasPlainPatients = true }
        if let id = source?.id { versions.insert([target, id].hashValue) }
    }

    /// The ids of the Patients who have records in the load, but are not in it themselves.
    var absentPatients: [String] {
        subjects.filter { !contains(Loader.target(type: "Patient", id: $0)) }.sorted()
    }

    func contains(_ target: String) -> Bool { versionCounts[target.hashValue] != nil }

    func contains(_ target: String, version: String) -> Bool {
        versions.contains([target, version].hashValue)
    }

    /// How many exported versions of a resource the load has.
    func versionCount(of target: String) -> Int { versionCounts[target.hashValue] ?? 0 }

    /// Whether the same load names the resource again, later on. Then the last occurrence counts;
    /// otherwise a repeated load would write each one again.
    func isSuperseded(_ target: String, at place: LoadPlace) -> Bool {
        last[target].map { $0 != place } ?? false
    }

    /// Whether the load has a resource more than once.
    func isRepeated(_ target: String) -> Bool { last[target] != nil }

    /// Whether any resource occurs more than once.
    var hasRepetitions: Bool { !last.isEmpty }
}

/// Collects the versions of each resource, so that one worker sends them in order.
struct VersionCollector {
    private let survey: LoadSurvey
    private var reader: LoadWorkReader
    private let isWanted: (LoadWork) -> Bool
    /// By their target, the versions of resources of which more are to come.
    private var open: [String: [LoadWork]] = [:]

    init(_ files: [LoadPlan.File], _ survey: LoadSurvey, isWanted: @escaping (LoadWork) -> Bool) {
        self.survey = survey
        reader = LoadWorkReader(files)
        self.isWanted = isWanted
    }

    /// One piece of work, or all wanted versions of one resource.
    mutating func next() -> [LoadWork]? {
        while let work = reader.next() {
            guard isWanted(work) else { continue }
            guard survey.hasRepetitions, let target = ExportedVersion(work)?.target else {
                return [work]
            }
            open[target, default: []].append(work)
            if open[target]?.count == survey.versionCount(of: target) {
                return open.removeValue(forKey: target)
            }
        }
        return open.popFirst()?.value
    }
}
