import FHIR

/// Finds resources that occur more than once in a load, so that the last in plan order wins.
/// Otherwise a repeated load would write each occurrence again.
actor LoadTwins {
    private let files: [LoadPlan.File]
    /// The last position of each repeated resource, computed on first use.
    private var last: [String: LoadPlace]?

    init(_ files: [LoadPlan.File]) { self.files = files }

    /// Whether the same load names the resource again, later on.
    func isSuperseded(_ target: String, at place: LoadPlace) -> Bool {
        let last = self.last ?? scan()
        self.last = last
        return last[target].map { $0 != place } ?? false
    }

    private func scan() -> [String: LoadPlace] {
        // Keep only hashes, since a load may have millions. A collision is harmless: it records a
        // resource's only position as its last.
        var seen: Set<Int> = []
        var last: [String: LoadPlace] = [:]
        var reader = LoadWorkReader(files)
        while let work = reader.next() {
            guard case .entry(let place, _, let content, _) = work,
                let root = try? JSONDocument(parsing: content).root,
                let target = Loader.target(of: root)
            else { continue }
            if !seen.insert(target.hashValue).inserted { last[target] = place }
        }
        return last
    }
}
