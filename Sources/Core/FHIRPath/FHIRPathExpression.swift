package import FHIR

/// A compiled FHIRPath expression (http://hl7.org/fhirpath/N1) with the additions of FHIR R4.
package struct FHIRPathExpression: Sendable {
    let syntax: Syntax

    /// Parses `text`, and checks the names and argument counts of its functions.
    package init(_ text: String) throws(FHIRPathError) {
        syntax = try Parser.parse(text)
    }

    /// Checks the expression against the type of its input, such as `Patient`, without data: that
    /// its elements and types exist, and that functions get what they take.
    ///
    /// - Parameter allowsChoiceNames: whether `valueQuantity` may stand for a type of `value`.
    package func check(contextType: String, allowsChoiceNames: Bool = false) throws(FHIRPathError) {
        guard let type = TypeModel.shared[contextType] else {
            throw .semantic("the context is not a type of FHIR R4", at: 1)
        }
        let context = StaticType([.fhir(type)])
        _ = try TypeChecker(context: context, allowsChoiceNames: allowsChoiceNames).type(
            of: syntax, this: context)
    }

    /// The result for a resource. Throws `FHIRPathError`, or what `options.resolve` throws.
    package func evaluate(
        on resource: JSONView, options: FHIRPathOptions = FHIRPathOptions()
    ) throws -> [FHIRPathValue] {
        guard let node = FHIRPathNode(resource: resource) else {
            throw FHIRPathError.evaluation("the input is not a FHIR R4 resource")
        }
        return try evaluate(on: node, options: options)
    }

    /// The result for an element, such as one that another expression returned.
    package func evaluate(
        on node: FHIRPathNode, options: FHIRPathOptions = FHIRPathOptions()
    ) throws -> [FHIRPathValue] {
        try Evaluator(options: options).run(syntax, on: node)
    }
}

/// The environment and options of an evaluation.
package struct FHIRPathOptions {
    /// Milliseconds since 1970 for `now()`, `today()` and `timeOfDay()`, which are in UTC.
    package var nowMs: Int64?
    /// Further `%name` constants.
    package var variables: [String: [FHIRPathValue]] = [:]
    /// Finds the resource for a reference that is neither contained nor in the same Bundle.
    package var resolve: ((String) throws -> JSONView?)?
    /// Receives the name and the items of each `trace()`.
    package var trace: ((String, [FHIRPathValue]) -> Void)?
    /// Reads types as R4's own search parameters and invariants use them: `as` filters a
    /// collection, and `Boolean` also matches FHIR's `boolean`.
    package var usesLenientTypes = false
    /// Turn this off for a client's expression: steps cannot bound a pattern's backtracking.
    package var allowsRegularExpressions = true
    /// The evaluation fails after so many steps.
    package var stepsMax = FHIRPathLimits.stepsMax

    /// Without a time, `now()` is an error.
    package init(nowMs: Int64? = nil) {
        self.nowMs = nowMs
    }
}
