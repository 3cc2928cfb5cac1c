package import FHIR
package import LedgerCore

/// Sends what a plan names to a node, several pieces at a time.
///
/// A load that is run again stores nothing twice. Each POST carries an idempotency key made of its
/// file's hash and the entry's number; a PUT is sent only where the server does not hold the same.
package struct Loader: Sendable {
    let client: CairnHTTPClient
    /// Signs writes; `nil` if the node signs them.
    let stamps: StampBuilder?
    /// For unsigned writes, finds what the refusal of a signed one would name.
    let newestVersion: VersionLookup?
    package var options = Options()
    /// What the files of the current run contain.
    private(set) var survey = LoadSurvey()
    /// Whether a reference to a version in the load waits until that is stored.
    private(set) var waitsForVersions = true
    /// In a retry pass, the deferred items; nothing else is sent or counted again.
    private var due: Set<LoadPlace>?

    /// Largest JSON body that a server takes.
    package static let jsonBytesMax = 32 * 1024 * 1024

    package struct Options: Sendable {
        /// Requests under way at once.
        package var concurrency = 4
        /// The patient whom documents belong to: a FHIR id.
        package var patient: String?
        /// The FHIR bases of the server that the data comes from. References there become relative.
        package var sourceBases: [ServerBase] = []
        /// The FHIR bases of other servers. References there stay.
        package var externalBases: [ServerBase] = []
        /// Whether an exported version is stored despite a conflict.
        package var overwrites = false

        package init() {}
    }

    package init(client: CairnHTTPClient, stamps: StampBuilder) {
        self.client = client
        self.stamps = stamps
        newestVersion = nil
    }

    /// The newest version of a resource, also if that is a deletion.
    package typealias VersionLookup =
        @Sendable (_ type: String, _ id: String) throws -> StampedRequest.Follows?

    /// A loader inside the node, which does not have the caller's key.
    package init(client: CairnHTTPClient, newestVersion: @escaping VersionLookup) {
        self.client = client
        stamps = nil
        self.newestVersion = newestVersion
    }

    /// Runs the plan; failures are counted and skipped, unless they would affect every request.
    /// Unresolved conditional references are retried as long as a pass stores anything.
    ///
    /// - Parameter report: called after each piece of work, from one task at a time.
    /// - Throws: `CancellationError` alone.
    package func run(
        _ plan: LoadPlan, report: @Sendable (LoadProgress) -> Void
    ) async throws -> LoadSummary {
        var run = Run(plan)
        for problem in plan.unreadable {
            var result = LoadResult()
            result.fail(LoadPlace(problem.path), problem.error)
            report(run.add(result))
        }
        var loader = self
        loader.survey = LoadSurvey(plan)
        loader.options.sourceBases += plan.manifests.compactMap {
            $0.base.flatMap { ServerBase($0) }
        }
        // The node makes references to itself relative.
        if let own = ServerBase("\(client.server)/fhir") {
            loader.options.externalBases.append(own)
        }
        run.summary.types = loader.survey.read.mapValues { LoadTally(read: $0) }
        run.summary.isMigration = loader.survey.hasVersions || !plan.manifests.isEmpty
        report(run.add(LoadResult(warnings: loader.survey.warnings.sorted())))
        for manifest in plan.manifests {
            report(run.add(loader.check(manifest, files: plan.fileCount)))
        }
        if let collision = try await loader.collision(in: plan) {
            report(run.add(collision))
            run.summary.seconds = run.seconds
            return run.summary
        }
        for phase in LoadPlan.Phase.allCases {
            let stages: [LoadStage?] = phase == .resources ? LoadStage.allCases : [nil]
            for stage in stages {
                let stored = run.stored
                try await loader.send(plan, phase, stage, into: &run, report: report)
                try await loader.retryDeferred(plan, since: stored, into: &run, report: report)
            }
        }
        if run.deferred.contains(where: { $0.code == Self.awaitsVersion }) {
            // Those versions were refused, or refer to each other.
            loader.waitsForVersions = false
            try await loader.retryDeferred(plan, since: -1, into: &run, report: report)
        }
        if !run.deferred.isEmpty { report(run.add(LoadResult(failures: run.deferred))) }
        if run.summary.stopped == nil, let warning = await loader.missingPatientWarning() {
            report(run.add(LoadResult(warnings: [warning])))
        }
        run.summary.seconds = run.seconds
        return run.summary
    }

    /// Reports what a manifest lists and the load does not have or apply.
    private func check(_ manifest: ExportManifest, files: Int) -> LoadResult {
        var result = LoadResult()
        let place = LoadPlace(manifest.path)
        for text in manifest.shortfalls(read: survey.readOnce) {
            result.fail(place, code: "incomplete", text)
        }
        if manifest.hasNextPage {
            result.warnings.append(
                "\(manifest.path) links to a further page; download that page's files too")
        }
        if !manifest.deleted.isEmpty {
            result.fail(
                place, code: "not-supported",
                "lists deletions, which were not applied; check those files, and load them "
                    + "by themselves")
        }
        if manifest.output.count > files, manifest.output.contains(where: { $0.count == nil }) {
            result.warnings.append(
                "\(manifest.path) lists \(manifest.output.count) files, but the load has \(files)")
        }
        if !manifest.errors.isEmpty {
            result.warnings.append(
                "the exporting server reported problems; read the manifest's errors")
        }
        return result
    }

    /// Sends the deferred places again, for as long as something new was stored since the last try.
    private func retryDeferred(
        _ plan: LoadPlan, since stored: Int, into run: inout Run,
        report: @Sendable (LoadProgress) -> Void
    ) async throws {
        var loader = self
        var stored = stored
        while !run.deferred.isEmpty, run.stored > stored, run.summary.stopped == nil {
            stored = run.stored
            loader.due = Set(run.deferred.map(\.place))
            run.deferred = []
            for phase in LoadPlan.Phase.allCases {
                try await loader.send(plan, phase, nil, into: &run, report: report)
            }
        }
    }

    /// Whether this pass concerns a place, or the whole file that it is in.
    func isDue(_ place: LoadPlace) -> Bool {
        due.map { $0.contains(place) || $0.contains(LoadPlace(place.path)) } ?? true
    }

    /// Sends the files of a phase, or one stage of them, several pieces at a time.
    private func send(
        _ plan: LoadPlan, _ phase: LoadPlan.Phase, _ stage: LoadStage?, into run: inout Run,
        report: @Sendable (LoadProgress) -> Void
    ) async throws {
        let paths = due.map { Set($0.map(\.path)) }
        let files = (plan.phases[phase] ?? []).filter { paths?.contains($0.path) ?? true }
        let width = phase == .information ? 1 : max(options.concurrency, 1)
        var collector = VersionCollector(files, survey) { work in
            // A batch is sent whole again; idempotency keys cover its stored entries.
            (stage == nil || stage == LoadStage(work))
                && (work.place.part == .whole || isDue(work.place))
        }
        try await withThrowingTaskGroup(of: LoadResult.self) { group in
            var active = 0
            while true {
                while active < width, run.summary.stopped == nil, let work = collector.next() {
                    group.addTask { try await perform(work) }
                    active += 1
                }
                guard let result = try await group.next() else { return }
                active -= 1
                report(run.add(result))
            }
        }
    }

    /// - Parameter work: one piece, or the versions of one resource.
    private func perform(_ work: [LoadWork]) async throws -> LoadResult {
        try Task.checkCancellation()
        let versions = work.compactMap(ExportedVersion.init)
        guard versions.isEmpty, let piece = work.first else {
            return try await send(versions: versions)
        }
        switch piece {
        case .file(let file): return try await send(file: file)
        case .document(let file): return try await send(document: file)
        case .entry(let place, let digest, let content, let source):
            var result = LoadResult()
            result.sizeBytes = content.count
            try await send(
                resource: content, place: place, file: digest, source: source, into: &result)
            return result
        case .unreadable(let place, let error, let size):
            var result = LoadResult()
            result.sizeBytes = size
            result.fail(place, error)
            return result
        }
    }

    /// The counts of a load under way.
    private struct Run {
        var summary = LoadSummary()
        var deferred: [LoadSummary.Failure] = []
        private let totalBytes: Int
        private var doneBytes = 0
        private let start = ContinuousClock.now
        /// The XML files, whose lines are not those of the JSON that is sent.
        private let converted: Set<String>

        init(_ plan: LoadPlan) {
            totalBytes = plan.sizeBytes
            converted = Set(plan.phases.values.joined().filter { $0.xml != nil }.map(\.path))
        }

        var stored: Int { summary.created + summary.updated + summary.existing }

        var seconds: Double { (ContinuousClock.now - start) / .seconds(1) }

        mutating func add(_ result: LoadResult) -> LoadProgress {
            var result = result
            for index in result.failures.indices {
                if summary.failed + index < LoadSummary.failuresLocatedMax,
                    !converted.contains(result.failures[index].place.path)
                {
                    result.failures[index].locate()
                }
                result.failures[index].source = nil
            }
            summary.add(result)
            if summary.stopped == nil { summary.stopped = result.stops }
            deferred += result.deferred
            if result.deferred.isEmpty { doneBytes += result.sizeBytes }
            return LoadProgress(
                resources: stored,
                failed: summary.failed, doneBytes: min(doneBytes, totalBytes),
                totalBytes: totalBytes, seconds: seconds, failures: result.failures)
        }
    }
}
