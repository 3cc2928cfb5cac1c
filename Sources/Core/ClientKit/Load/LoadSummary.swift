import FHIR

/// What a load did, and what went wrong.
package struct LoadSummary: Sendable {
    /// New resources.
    package var created = 0
    /// Resources of which a new version was written.
    package var updated = 0
    /// Resources that the server already had unchanged, or that this load later replaces.
    package var existing = 0
    package var failed = 0
    /// Files that are stored as a Binary with a DocumentReference.
    package var documents = 0
    package var seconds = 0.0
    /// The first failures; `failed` counts them all.
    package var failures: [Failure] = []
    /// The error that stopped the load, because all further requests would fail too.
    package var stopped: ClientError?
    /// Whether any failure was a server error or a missing response.
    package var hasServerFailure = false
    /// What became of the resources of each type.
    package var types: [String: LoadTally] = [:]
    /// Each warning, with how often it applies.
    package var warnings: [String: Int] = [:]
    /// Whether the files are another server's export.
    package var isMigration = false

    /// Distinct warnings that are kept. Input can vary their texts without end.
    private static let warningsMax = 100
    /// Failures that are kept to be listed at the end.
    package static let failuresKeptMax = 1_000
    /// Failures that get a line and column: finding those scans the file each time.
    static let failuresLocatedMax = 100

    package var perSecond: Double {
        seconds > 0 ? Double(created + updated + existing) / seconds : 0
    }

    /// One thing that was not stored.
    package struct Failure: Sendable {
        package let place: LoadPlace
        package let code: String
        package fileprivate(set) var message: String
        /// The resource as parsed from its file, until the failure is counted.
        var source: JSONView?

        /// Adds line and column to the message of a validation error.
        mutating func locate() {
            guard let source, let position = ResourceValidator().position(of: message, in: source)
            else { return }
            message += " (\(position.below(lines: place.linesAbove)))"
        }
    }

    mutating func add(_ result: LoadResult) {
        created += result.created
        updated += result.updated
        existing += result.existing
        documents += result.documents
        for (type, effect) in result.effects { types[type, default: LoadTally()].count(effect) }
        for warning in result.warnings {
            let isKept = warnings[warning] != nil || warnings.count < Self.warningsMax
            warnings[isKept ? warning : "further warnings", default: 0] += 1
        }
        failed += result.failures.count
        hasServerFailure = hasServerFailure || result.hasServerFailure
        failures += result.failures.prefix(max(LoadSummary.failuresKeptMax - failures.count, 0))
    }
}

/// The counts of one resource type. What was read is counted apart from what was sent, so nothing
/// can go missing unseen.
package struct LoadTally: Sendable {
    package var read = 0
    package var stored = 0
    package var unchanged = 0

    /// All that is not on the node, whatever the reason.
    package var refused: Int { read - stored - unchanged }

    /// The name under which a `resourceType` is counted.
    static func name(_ type: String?) -> String {
        type.flatMap { FHIRDefinitions.shared.isResourceType($0) ? $0 : nil } ?? "unknown"
    }

    fileprivate mutating func count(_ effect: LoadEffect) {
        if effect == .existing { unchanged += 1 } else { stored += 1 }
    }
}

/// A position in the input: a file and a part of it.
package struct LoadPlace: Hashable, Sendable, CustomStringConvertible {
    package let path: String
    package let part: Part

    /// A part of a file.
    package enum Part: Hashable, Sendable {
        /// All of it: a bundle that is sent as it is, a lone resource, a document.
        case whole
        /// A line, counted from 0.
        case line(Int)
        /// An entry of a bundle, counted from 0.
        case entry(Int)
        /// An element of an array, counted from 0.
        case element(Int)
    }

    package init(_ path: String, _ part: Part = .whole) {
        self.path = path
        self.part = part
    }

    /// The suffix of this part's idempotency key.
    var number: Int {
        switch part {
        case .whole: 0
        case .line(let number), .entry(let number), .element(let number): number
        }
    }

    /// Lines of the file above the text that is parsed for this place.
    var linesAbove: Int { if case .line(let number) = part { number } else { 0 } }

    /// Lines are counted from 1, as editors do; entries as FHIR's expressions do, from 0.
    package var description: String {
        switch part {
        case .whole: path
        case .line(let number): "\(path):\(number + 1)"
        case .entry(let number): "\(path): Bundle.entry[\(number)]"
        case .element(let number): "\(path): [\(number)]"
        }
    }
}

/// The outcome of one work item.
struct LoadResult: Sendable {
    var created = 0
    var updated = 0
    var existing = 0
    var documents = 0
    var effects: [(type: String, effect: LoadEffect)] = []
    var warnings: [String] = []
    var failures: [LoadSummary.Failure] = []
    /// Failed preconditions: a conditional reference may name what the load has not sent yet.
    var deferred: [LoadSummary.Failure] = []
    var hasServerFailure = false
    /// Bytes of the plan that this piece accounts for.
    var sizeBytes = 0
    var stops: ClientError?

    /// - Parameters:
    ///   - source: the resource as parsed from the file, to locate a validation error.
    ///   - note: follows the error's message.
    mutating func fail(
        _ place: LoadPlace, _ error: ClientError, source: JSONView? = nil, note: String = ""
    ) {
        var message = error.message + note
        // The place names the file already.
        if case .file(place.path, let cause) = error { message = cause }
        var status = 0
        if case .refused(let refusal, _) = error { status = refusal }
        fail(place, code: error.code, message, status: status, source: source)
        switch error {
        case .unreachable:
            hasServerFailure = true
            stops = error
        case .server(let status, _):
            hasServerFailure = true
            // Still unavailable or full after all retries: further requests would fail too.
            if status == 503 || status == 507 { stops = error }
        case .refused(let status, _):
            if status == 401 { stops = error }
        case .notFound, .follows, .unexpected, .file: break
        }
    }

    mutating func fail(
        _ place: LoadPlace, code: String, _ message: String, status: Int = 0,
        source: JSONView? = nil
    ) {
        if status == 412 {
            deferred.append(.init(place: place, code: code, message: message))
        } else {
            failures.append(.init(place: place, code: code, message: message, source: source))
        }
    }

    mutating func count(_ effect: LoadEffect, _ type: String?) {
        effects.append((LoadTally.name(type), effect))
        switch effect {
        case .created: created += 1
        case .updated: updated += 1
        case .existing: existing += 1
        }
    }
}

/// The effect of one successful write.
enum LoadEffect: Sendable {
    /// A resource was created.
    case created
    /// A resource was updated or deleted.
    case updated
    /// Nothing was written.
    case existing

    /// The effect of a POST: created on 201, unless it is an idempotent replay.
    init(creation response: ClientResponse) {
        self = response.status == 201 && !response.isReplay ? .created : .existing
    }
}

/// How far a load has come.
package struct LoadProgress: Sendable {
    /// Resources created, updated or already present.
    package let resources: Int
    package let failed: Int
    package let doneBytes: Int
    package let totalBytes: Int
    package let seconds: Double
    /// Failures since the last report.
    package let failures: [LoadSummary.Failure]
}
