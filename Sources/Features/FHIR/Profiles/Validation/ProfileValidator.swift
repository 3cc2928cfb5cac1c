package import CairnKit

/// Bounds on what one validation may cost.
enum ValidationLimits {
    /// Elements and followed references within each other. An IPS document needs about 15.
    static let depthMax = 128
    /// For the profiles of one resource or Bundle.
    static let durationMax = Duration.seconds(10)
    /// Profiles without a snapshot that build on each other.
    static let derivationsMax = 32
    /// Of one profile. The largest published ones have a few thousand.
    static let elementsMax = 50_000
    /// Stored Questionnaires and the like that one request looks up.
    static let definitionsMax = 100
}

/// Checks a resource against R4, profiles, code systems and the definitions that it names.
package struct ProfileValidator: Sendable {
    enum Scope {
        case everything
        /// The checks by which a required profile refuses a write: R4's invariants, profiles and
        /// extensions.
        case profiles
        /// A response against its Questionnaire, in any order.
        case answers
    }

    /// By resource type, the element that names what it is checked against.
    static let definitionLinks: [String: (member: String, type: String)] = [
        "QuestionnaireResponse": ("questionnaire", "Questionnaire"),
        "MeasureReport": ("measure", "Measure"), "Measure": ("library", "Library"),
    ]

    let library: ProfileLibrary
    var scope = Scope.everything
    /// Stored definitions, by the text that names them.
    var definitions: [String: JSONView] = [:]
    /// Other resources that references may lead to, by `Type/id`.
    var targets: [String: JSONView] = [:]
    /// Whether an extension without a definition is only a warning.
    var allowsUnknownExtensions = false
    /// Whether the validation asks if a node would store the resource.
    var isForWrite = false
    let nowMs: Int64
    /// The resource must conform to one profile of each group.
    var demanded: [[Profile]] = []
    /// Whether each resource is also checked against its `meta.profile`.
    var checksDeclared = true
    var durationMax = ValidationLimits.durationMax

    /// - Parameter nowMs: the time for invariants.
    package init(_ library: ProfileLibrary, nowMs: Int64) {
        self.library = library
        self.nowMs = nowMs
    }

    /// With the node's packages, definitions and terminologies.
    package init(_ context: RouteContext) async throws {
        self.init(
            try await context.node.profiles.library(), nowMs: Int64(clamping: context.clock()))
    }

    /// The findings about the answers of a well-formed QuestionnaireResponse.
    package func issues(of response: JSONView, against questionnaire: JSONView) -> [Issue] {
        guard let root = FHIRPathNode(resource: response) else { return [] }
        var settings = self
        settings.scope = .answers
        let pass = ProfilePass(root, settings)
        AnswerCheck(pass, root, questionnaire, container: response).run()
        return pass.issues
    }

    /// The findings. Whatever could not be checked is among them.
    package func issues(of resource: JSONView, type: String? = nil) -> [Issue] {
        var issues = ResourceValidator().validate(resource, expectedType: type)
        guard !issues.contains(where: \.isStructural), let root = FHIRPathNode(resource: resource)
        else { return issues }
        // The structural pass knows a few invariants too; both end a finding with its key.
        let reported = Set(issues.map { $0.diagnostics.split(separator: " ").last })
        var nested = [FHIRPathNode]()
        var content = [FHIRPathNode]()
        issues += Invariants.check(root, nowMs: nowMs, isWellFormed: issues.isEmpty) {
            if $0.isResource || $0.typeName == "Extension" { nested.append($0) }
            if scope == .everything, ProfilePass.hasContentRules($0) { content.append($0) }
        }.filter {
            $0.code != .invariant || !reported.contains($0.diagnostics.split(separator: " ").last)
        }
        issues += ProseRules.issues(of: resource)
        let pass = ProfilePass(root, self)
        for group in demanded { pass.check(root, againstOneOf: group) }
        var hasProfile = !demanded.joined().isEmpty
        for node in nested where node.isResource && checksDeclared {
            if pass.checkDeclaredProfiles(of: node) { hasProfile = true }
        }
        for node in nested where !node.isResource {
            pass.check(extension: node, reportsUnknown: hasProfile)
        }
        pass.checkContent(content)
        return (isForWrite ? issues : Self.admittingUntyped(issues, content)) + pass.issues
    }

    /// `id/_history/version` is a valid relative URL, although a node cannot follow it.
    private static func admittingUntyped(_ issues: [Issue], _ nodes: [FHIRPathNode]) -> [Issue] {
        guard issues.contains(where: { $0.code == .value }) else { return issues }
        let untyped = nodes.filter { node in
            guard node.typeName == "Reference",
                let parts = node["reference"]?.split(separator: "/_history/")
            else { return false }
            return parts.count == 2 && parts.allSatisfy { ReferenceTarget.isID(String($0)) }
        }
        let places = Set(untyped.map(\.location))
        return issues.map {
            guard $0.code == .value, places.contains($0.expression ?? "") else { return $0 }
            let text = "The reference names no resource type, so a node refuses to store it"
            return Issue(.value, severity: .warning, at: $0.expression, text)
        }
    }
}
