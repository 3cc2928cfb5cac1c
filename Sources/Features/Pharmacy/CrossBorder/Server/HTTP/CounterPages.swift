import BridgesContract
package import CairnKit
import Insurance
import Prescriptions

extension CrossBorderFeature: PageContributor {
    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        guard case .home = slot, call.caller?.holds(.pharmacist) == true,
            try !handlers.node.records.state.overlay.bridges().isEmpty
        else { return nil }
        return { $0.buttonRow(CounterHandler.title, CounterHandler.path) }
    }
}

extension CounterHandler {
    fileprivate static let title = "Prescriptions from abroad"
    fileprivate static let path = "/cross-border"

    func counterPage() async throws -> Response {
        let names = try bridges.map(\.name)
        let fields = [
            Field("token", "Prescription token", isRequired: true),
            Field(
                "bridge", "The patient's network", .select(names.map { ($0, $0) }),
                isRequired: true, initial: names.count == 1 ? names[0] : ""),
        ]
        let scan = Form(Self.title, action: Self.path, fields: fields, button: "Show prescription")
        guard call.head.method != .post else { return try await answer(form: scan, submit: serve) }
        let items = try list().dispenses.map {
            WorkItem(
                $0.issuer, path: "\(Self.path)/\($0.id)", detail: $0.time, badge: $0.badge,
                isUrgent: $0.recalledMs != nil)
        }
        return await page(title: Self.title, kind: "form") { html in
            scan.write(&html)
            html.section("Dispenses", id: "dispenses", listing: items)
        }
    }

    private func serve(_ values: FormValues) async throws -> Response {
        let token = values["token"] ?? ""
        let bridge = values["bridge"] ?? ""
        let named = [values["pack"], values["product"]].compactMap(\.self).joined(separator: " ")
        var problem: String?
        if values["step"] != nil {
            do {
                // A reason is for the product that the page named, not for one entered since.
                let order = ForeignOrder(
                    token: token, quantity: try ForeignCounter.quantity(in: values),
                    pack: values["pack"], product: values["product"], bridge: bridge,
                    substitution: values["named"] == named ? values["substitution"] : nil,
                    override: values["override"], alerts: values["alerts"])
                let id = try await dispense(order, key: values.idempotencyKey, from: values).id
                return .saved(next: "\(Self.path)/\(id)")
            } catch let error as NodeError where [.badRequest, .conflict].contains(error.code) {
                // The form has fields in place of the command's options.
                let hint = error.hint?.contains("--") == true ? nil : error.hint
                problem = [error.message, hint].compactMap(\.self).map(ConsolePage.sentence)
                    .joined(separator: " ")
            }
        }
        var form = try await open(token, over: bridge).counter.form(action: Self.path, values)
        guard !form.fields.isEmpty else {
            return await page(title: form.title) { html in
                html.paragraph(problem ?? "This prescription cannot be dispensed.", style: "alert")
                form.introduction?(&html)
                html.buttonRow("Scan another", Self.path)
            }
        }
        let passed: KeyValuePairs = [
            "token": token, "bridge": bridge, "step": "dispense", "named": named,
        ]
        form.fields += passed.map { Field($0.key, "", .hidden, initial: $0.value) }
        return await page(form: form, errors: problem.map { [FormError(nil, $0)] } ?? [])
    }

    func dispensePage() async throws -> Response {
        let path = "\(Self.path)/\(try id)"
        if call.head.method == .post {
            let values = try await FormValues(call)
            let bill = ForwardedBill(
                amount: values["amount"] ?? "", currency: values["currency"] ?? "",
                insurer: values["insurer"])
            switch values["step"] {
            case "undo": _ = try await undo()
            case "confirm": _ = try await take(.confirm, on: id)
            default: _ = try await take(.claim(bill), on: id)
            }
            return .saved(next: path)
        }
        let report = try await show(id)
        let isDispensed = report.state == .dispensed
        let claim = report.details?.claim?.status
        let fields = [
            Field("amount", "Price", isRequired: true, hint: "Such as 12.50."),
            Field("currency", "Currency", isRequired: true, hint: "That of the plan, such as EUR."),
            Field("insurer", "Insurer", hint: "By default, that of the patient's policy."),
        ]
        let title = isDispensed ? "Dispensed" : "Hand nothing over: \(report.state.rawValue)"
        return await page(title: title, kind: "form") { html in
            for warning in report.warnings { html.paragraph(warning, style: "alert") }
            html.facts(report.facts)
            html.element("div", [("class", "buttons")]) { html in
                html.linkButton("Scan another", Self.path, isPrimary: true)
                if isDispensed { html.postButton("Undo", action: path, values: ["step": "undo"]) }
                guard claim == "paid" else { return }
                html.postButton("Payment received", action: path, values: ["step": "confirm"])
            }
            guard isDispensed, !["paid", "settled"].contains(claim) else { return }
            html.section(claim == nil ? "Bill the insurer" : "Correct the claim", id: "claim") {
                Form("", action: path, fields: fields, button: "Send claim").write(&$0)
            }
        }
    }
}
