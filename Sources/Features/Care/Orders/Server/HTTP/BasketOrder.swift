package import CairnKit

/// An order for a test or image that is reviewed and signed together with others.
package struct BasketOrder {
    private let handler: OrderHandler
    private let values: FormValues
    private let patient: VersionRow
    private let choice: OrderHandler.Choice
    private let performer: (id: Identifier, name: String)
    private let repeats: RepeatCheck
    private let earlier: PageSection

    /// What the requester types. Only the test is needed, if one member is the obvious performer.
    package static func fields(_ context: RouteContext) throws -> [Field] {
        try OrderHandler(context).fields(Performers(context.node.people)).map { field in
            switch field.kind {
            case .radio(let options): Field(field.name, field.label, .select(options))
            case .hidden: field
            default: Field(field.name, field.label, field.kind)
            }
        }
    }

    package init(_ values: FormValues, for patient: VersionRow, _ context: RouteContext)
        async throws
    {
        let handler = try OrderHandler(context)
        let performers = try Performers(context.node.people)
        choice = try handler.choice(values)
        let able = performers.of(
            choice.department, named: choice.performers, among: handler.members)
        let obvious = able.count == 1 ? able[0].id : handler.caller.member
        performer = try handler.performer(
            of: choice, values["performer"] ?? "\(obvious)", performers)
        repeats = try await RepeatCheck(choice.test, patient: patient.fhirID, handler.reader)
        earlier = try await handler.earlier(repeats, choice.test, of: patient)
        self.values = FormValues(values.values.merging(["priority": ["routine"]]) { own, _ in own })
        self.handler = handler
        self.patient = patient
    }

    /// The test, as the catalogue names it.
    package var name: String { choice.test.name }

    /// Its CodeableConcept.
    package var code: JSONObject { choice.code }

    /// What its review adds to the form.
    package var signingFields: [Field] {
        let reason = Field(
            "reason", localized("Reason for the repeat"), isRequired: true,
            hint: localized("It is saved with the order."))
        return repeats.isEmpty ? [] : [reason]
    }

    /// Writes how the order was interpreted, and which earlier tests it would repeat.
    package func write(_ html: inout HTML) {
        html.element("h3", name)
        html.facts([
            (localized("Performed at"), performer.name),
            (localized("Indication"), values["indication"]),
            (
                localized("Priority"),
                values["priority"].flatMap(Priority.init(rawValue:)).map {
                    translatedTerm($0.title)
                }
            ),
        ])
        if performer.id != handler.caller.member {
            html.paragraph(
                localized("Another member receives the order and the patient's demographics."),
                style: "quiet")
        }
        earlier(&html)
    }

    /// The elements of its ServiceRequest.
    package func request(at time: EntryTime) async throws -> JSONObject {
        try await handler.request(
            choice, values, patient, performer, repeats.isEmpty ? nil : values["reason"], at: time)
    }
}
