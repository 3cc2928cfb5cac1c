package import CairnKit
import Terminology

/// FHIR packages, validation against their profiles, and profiles that writes must conform to.
package enum ProfilesFeature: NodeFeature, StoreOwner {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any NodeFeature.Type).self, (any StoreOwner.Type).self,
    ]

    package static let stores = [ProfileService.settingsStore, ProfileService.packageStore]
    package static let requiredServices: [any Sendable.Type] = [TermStore.self]

    package static func open(_ context: NodeContext) throws {
        context.services.add(
            try ProfileService(context), as: (any CanonicalSource).self, (any ProfileSource).self,
            (any WriteRuleSource).self)
    }
}

extension ProfilesFeature: EndpointProvider {
    package static let endpoints = validation + administration

    private static let validation = [
        (HTTPRequest.Method.post, "/fhir/{type}/$validate", "validate"),
        (.get, "/fhir/{type}/{id}/$validate", "validateInstance"),
        (.post, "/fhir/{type}/{id}/$validate", "validateInstanceByPost"),
    ].map { method, pattern, name in
        Endpoint.fhirOperation(
            method, pattern, name: name, summary: "Validates a resource against R4 and profiles."
        ) { try await ValidateOperation(RouteContext($0, $1)).validate(body: $2) }
    }

    private static let administration: [Endpoint] = [
        .json(
            ProfileRoutes.settings, name: "profileSettings", permission: .everyone,
            summary: "The installed FHIR packages, and the profiles required on write."
        ) { try $0.node.profiles.settings() },
        .json(
            ProfileRoutes.available, name: "profiles", permission: .everyone,
            summary: "The profiles that resources can be validated against."
        ) { context in
            ProfileList(
                profiles: try await context.node.profiles.library().resourceProfiles.map {
                    .init(type: $0.resource["type"]?.string ?? "", profile: "\($0.canonical)")
                })
        },
        .json(
            ProfileRoutes.require, name: "requireProfiles", permission: .roles([.administrator]),
            summary: "Requires profiles on write.", problems: [422, 503]
        ) { try await $0.node.profiles.require($1) },
        .json(
            ProfileRoutes.unrequire, name: "unrequireProfiles",
            permission: .roles([.administrator]),
            summary: "Stops requiring profiles on write.", problems: [404, 503]
        ) { try await $0.node.profiles.unrequire($1) },
        .json(
            ProfileRoutes.uninstall, name: "uninstallPackage", permission: .roles([.administrator]),
            summary: "Removes a FHIR package.", problems: [404, 409, 503]
        ) { context, name in
            let settings = try await context.node.profiles.uninstall(name.package)
            try await context.node.profiles.storeSearchParameters(as: context.caller)
            return settings
        },
        Endpoint(
            ProfileRoutes.install, name: "installPackage", permission: .roles([.administrator]),
            documentation: APIOperation(
                summary: "Installs a FHIR package.", body: [("application/gzip", APISchema.any)],
                answers: [(200, [("application/json", APISchema.of(PackageInstallation.self))])],
                problems: [409, 413, 422, 503, 507])
        ) { context in
            try context.parameters.requireOnly([])
            return try await context.call.body.collect(limitBytes: FHIRPackage.bytesMax) {
                let result = try await context.node.profiles.install(archive: $0)
                try await context.node.profiles.storeSearchParameters(as: context.caller)
                return try Response.json(encoding: result)
            }
        },
    ]
}

extension CairnNode {
    var profiles: ProfileService { services[ProfileService.self] }
}
