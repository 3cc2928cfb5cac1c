extension Endpoint {
    /// The same route, answered in the reader's language. All its text must be in the catalogues.
    package var translated: Endpoint {
        Endpoint(
            method, pattern, name: operation, permission: permission,
            traits: traits.union(.translated), documentation: self.documentation(), handler: handler
        )
    }
}

extension [Endpoint] {
    /// The same routes, answered in the reader's language.
    package var translated: [Endpoint] { map(\.translated) }
}
