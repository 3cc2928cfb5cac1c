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
}

/// Checks a resource against R4, and against profiles and the definitions of its extensions.
package struct ProfileValidator: Sendable {
    private let library: ProfileLibrary
    private let nowMs: Int64
    /// The resource must conform to one profile of each group.
    var demanded: [[Profile]] = []
    /// Whether each resource is also checked against its `meta.profile`.
    var checksDeclared = true
    var durationMax = ValidationLimits.durationMax

    /// - Parameter nowMs: the time for invariants.
    package init(_ library: ProfileLibrary, nowMs: Int64) {
        (self.library, self.nowMs) = (library, nowMs)
    }

    /// The findings. Whatever could not be checked is among them.
    package func issues(of resource: JSONView, type: String? = nil) -> [Issue] {
        var issues = ResourceValidator().validate(resource, expectedType: type)
        guard !issues.contains(where: \.isStructural), let root = FHIRPathNode(resource: resource)
        else { return issues }
        // The structural pass knows a few invariants too; both end a finding with its key.
        let reported = Set(issues.map { $0.diagnostics.split(separator: " ").last })
        var nested: [FHIRPathNode] = []
        issues += Invariants.check(root, nowMs: nowMs, isWellFormed: issues.isEmpty) {
            if $0.isResource || $0.typeName == "Extension" { nested.append($0) }
        }.filter {
            $0.code != .invariant || !reported.contains($0.diagnostics.split(separator: " ").last)
        }
        issues += ProseRules.issues(of: resource)
        let pass = ProfilePass(root, library, nowMs: nowMs, durationMax: durationMax)
        for group in demanded { pass.check(root, againstOneOf: group) }
        var hasProfile = !demanded.joined().isEmpty
        for node in nested where node.isResource && checksDeclared {
            if pass.checkDeclaredProfiles(of: node) { hasProfile = true }
        }
        for node in nested where !node.isResource {
            pass.check(extension: node, reportsUnknown: hasProfile)
        }
        return issues + pass.issues
    }
}
