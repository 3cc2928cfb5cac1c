import CairnKit
import Terminology

extension ProfileService: WriteRuleSource {
    func writeRule() async throws -> WriteRules.Rule? {
        let settings = try settings()
        guard settings.declared || !settings.required.isEmpty else { return nil }
        let library = try await library()
        let nowMs = Int64(clamping: records.clock())
        return { resource in
            let type = resource.resourceType ?? ""
            let required = try settings.profiles(for: type, in: library)
            guard !required.isEmpty || settings.declared && resource.declaresProfile else { return }
            var validator = ProfileValidator(library, nowMs: nowMs)
            validator.demanded = [required]
            validator.checksDeclared = settings.declared
            validator.scope = .profiles
            // Otherwise a misspelt claim would be stored as if it had been checked.
            let errors = validator.issues(of: resource).filter {
                $0.isError
                    || $0.code == .notSupported && $0.expression?.contains(".meta.profile[") == true
            }
            guard !errors.isEmpty else { return }
            throw NodeError(
                .unprocessable, "the \(type) does not conform to a profile that this site requires",
                hint: "correct the listed elements; `cairn profile list` shows what is required",
                issues: errors.map { Issue($0.code, at: $0.expression, $0.diagnostics) })
        }
    }

    func require(_ change: RequirementChange) async throws -> ProfileSettings {
        let library = try await library()
        let added = try (change.profiles ?? []).map { name in
            let profile = try library.profile(named: name)
            // Files and subscriptions are not stored as resources.
            guard FHIRDefinitions.shared.isResourceType(profile.type),
                !["Binary", "Subscription"].contains(profile.type)
            else {
                throw NodeError(.unprocessable, "a profile of \(profile.type) cannot be required")
            }
            if let gap = profile.gaps.first {
                throw NodeError(
                    .unprocessable, "\(profile.name) cannot be required, because \(gap)")
            }
            // Pin the version, so that installing a package never changes what is refused.
            let isPinned = profile.entry?.origin != nil || name.contains("|")
            return ProfileSettings.Requirement(
                type: profile.type,
                profile: isPinned ? "\(profile.canonical)" : profile.canonical.url)
        }
        return try await self.change { settings in
            for one in added where !settings.required.contains(one) {
                settings.required.append(one)
            }
            if change.declared == true { settings.declared = true }
        }
    }

    func unrequire(_ change: RequirementChange) async throws -> ProfileSettings {
        try await self.change { settings in
            for name in change.profiles ?? [] {
                let count = settings.required.count
                settings.required.removeAll { one in
                    [one.profile, Canonical(one.profile).url].contains {
                        "/\($0)".hasSuffix("/" + name)
                    }
                }
                guard settings.required.count == count else { continue }
                throw NodeError(
                    .notFound, "the profile \(name.prefix(200)) is not required",
                    hint: "`cairn profile list` shows what is required")
            }
            if change.declared == true { settings.declared = false }
        }
    }

    func uninstall(_ name: String) async throws -> ProfileSettings {
        try await change { settings in
            let found = settings.packages.map(\.id).filter {
                $0 == name || $0.hasPrefix(name + "#")
            }
            guard let id = found.first else {
                throw NodeError(
                    .notFound, "the package \(name.prefix(200)) is not installed",
                    hint: "`cairn profile list` shows the packages")
            }
            guard found.count == 1 else {
                throw NodeError(
                    .conflict, "several versions are installed",
                    hint: "name one of " + found.joined(separator: ", "))
            }
            settings.packages.removeAll { $0.id == id }
        }
    }
}

extension ProfileSettings {
    /// The required profiles of a type. Throws if one was deleted, or has lost its base.
    func profiles(for type: String, in library: ProfileLibrary) throws -> [Profile] {
        try required.filter { $0.type == type }.map { one in
            guard let profile = library.profile(Profile.Link(canonical: one.profile)),
                profile.gaps.isEmpty
            else {
                throw NodeError(
                    .unprocessable, "the required profile \(one.profile) is missing or incomplete",
                    hint: "store it again, or have an administrator run `cairn profile unrequire`")
            }
            return profile
        }
    }
}

extension JSONView {
    /// Whether this resource, or one inside it, has a `meta.profile`.
    var declaresProfile: Bool {
        self["meta"]?["profile"] != nil
            || (items("contained") + items("entry").compactMap { $0["resource"] })
                .contains(where: \.declaresProfile)
    }
}
