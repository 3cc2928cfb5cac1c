package import CairnKit
import Formulary
import PrescriptionsContract
import SupplyChain
import SupplyChainContract

/// A pharmacist's checks of a prescription from another network.
package struct ForeignCounter: Sendable {
    /// The prescription with its safety check.
    package struct Lookup: Codable, Sendable {
        let prescription: PrescriptionAPI.Reply

        /// For a terminal.
        package var lines: [String] { PrescriptionCommand.describe(prescription) }
    }

    private let handler: PrescriptionHandler
    private let token: PrescriptionToken
    private let redeemed: Pharmacy.Redeemed
    private let formulary: DrugKnowledge

    package init(
        _ shown: ForeignPrescription, _ token: ForeignToken, issuer: Identifier, named name: String,
        _ context: RouteContext
    ) throws {
        // Ids from the other network must not select records here.
        var answer = shown.answer
        answer.patient = ""
        answer.overrides = nil
        handler = try PrescriptionHandler(context)
        self.token = token.token
        redeemed = .init(view: try shown.view(issuer: issuer, named: name), answer: answer)
        formulary = try SafetyHandler(context).formulary()
    }

    private var view: PrescriptionView { redeemed.view }

    /// A pack has the name that its maker registered; `product` stands in if there is none.
    private func supply(_ product: String?, _ pack: PackCode?) async throws -> Supply {
        if let pack {
            let scanned = try await handler.pharmacy.supply(gtin: pack.gtin, view)
            if scanned.name != nil { return scanned }
        }
        guard let product else {
            throw NodeError(
                .badRequest,
                pack == nil ? "scan the pack, or name the product" : "name the pack's product too",
                hint: "--pack takes its code, and --product its ingredient, strength and form")
        }
        return Supply(name: product, gtin: pack?.gtin, for: view.medicine, formulary)
    }

    /// A genuine pack on main. The contract cannot dispense one that a private channel has.
    private func verify(_ code: String) throws -> PackCode {
        let scan = try handler.pharmacy.locate(pack: code)
        let ledger = scan.ledger
        try scan.check.requireGenuine()
        guard ledger.isMain else {
            throw NodeError(
                .conflict, "nothing was dispensed; move the pack from \(ledger.name) to main first",
                hint: "cairn pack move CODE --channel \(ledger.name) --to main")
        }
        return scan.check.code
    }

    /// Submits the request for a supply while no fill can take its pack.
    package func holding(packOf supply: ForeignSupply, _ submit: () async throws -> Bool)
        async throws -> Bool
    {
        guard let code = supply.code else { return try await submit() }
        let pharmacy = handler.pharmacy
        return try await pharmacy.packs.withStock(on: [pharmacy.locate(pack: code).ledger]) {
            _ = try verify(code)
            return try await submit()
        }
    }

    private func check(_ supply: Supply?) async throws -> DispenseCheck {
        var check = try await handler.check(redeemed, token, supply)
        check.report.notChecked.append(
            "Whether it is a controlled drug here: only some are recognised.")
        return check
    }

    /// - Throws: `NodeError.conflict` for a controlled drug.
    package func lookup() async throws -> Lookup {
        guard !view.isControlled(formulary) else { throw PrescriptionView.controlled }
        let check = try await check(nil)
        var reply = view.reply
        reply.check = .init(check.report, withNotes: true)
        reply.alerts = check.open.isEmpty ? nil : check.open.code
        return Lookup(prescription: reply)
    }

    /// - Throws: `NodeError.conflict` if the values are those of a `form` that is out of date.
    package func requireUnchanged(since values: FormValues) throws {
        guard !redeemed.news(since: values).isEmpty else { return }
        throw NodeError(.conflict, "nothing was dispensed; the prescription has changed")
    }

    /// Compares a product with the prescription, and runs the safety check, whose lines it returns.
    package func approve(
        _ quantity: String, of product: String?, pack code: String?, substitution: String?,
        override: String?, alerts: String?
    ) async throws -> (ForeignSupply, check: [String]) {
        guard let amount = Amount(text: quantity) else {
            throw NodeError(.badRequest, "the quantity must be \(Amount.rule)")
        }
        try Reason.require(["product": product, "substitution": substitution, "override": override])
        let pack = try code.map(verify)
        func offer(_ supply: Supply) -> ForeignSupply {
            ForeignSupply(
                quantity: amount.thousandths, version: redeemed.answer.version, supply: supply,
                code: pack?.description)
        }
        var supply = try await supply(product, pack)
        if supply.isSubstitute { supply.substitutionReason = substitution }
        try offer(supply).require(fits: view, formulary)
        if let product, supply.name == product, !formulary.product(product).hasStrength,
            formulary.product(view.medicine).hasStrength
        {
            throw NodeError(.badRequest, "the product must include the pack's strength")
        }
        let check = try await check(supply)
        let given = override.map { PrescriptionAPI.Override(reason: $0, alerts: alerts ?? "") }
        let unscanned =
            pack == nil ? ["No pack was scanned, so no recall can reach the patient."] : []
        return (
            offer(try handler.clearing(supply, check, by: given)), check.report.lines + unscanned
        )
    }

    /// The quantity in a form, as `approve` takes it.
    package static func quantity(in values: FormValues) throws -> String {
        let typed = values["quantity"] ?? ""
        if let amount = Amount(typed: typed) { return "\(amount)" }
        throw NodeError(
            .badRequest, DecimalText.ambiguity(typed) ?? "the quantity must be \(Amount.rule)")
    }

    /// The form whose fields are `approve`'s arguments. It has none if nothing can be dispensed.
    package func form(action: String, _ values: FormValues) async throws -> Form {
        let view = view
        let isControlled = view.isControlled(formulary)
        // `approve` has already reported any error in the product or the pack.
        let supply = try? await supply(values["product"], values["pack"].map(verify))
        let check = try await check(supply)
        let news = redeemed.news(since: values)
        var fields = [
            Field(
                "quantity", "Quantity", isRequired: true,
                hint: "At most \(view.shown(view.entry.available)) now.",
                initial: values["quantity"]
                    ?? DecimalText.editable(Amount(view.entry.available).description)),
            Field(
                "pack", "Pack code", hint: "Scan it, so that a recall reaches the patient.",
                initial: values["pack"] ?? ""),
            Field(
                "product", "Product",
                hint: "For a pack without a code: ingredient, strength and form.",
                initial: values["product"] ?? ""),
        ]
        if supply?.isSubstitute == true, view.order.allowsSubstitution {
            let reason = values["substitution"] ?? ""
            fields.append(Field("substitution", "Reason for the substitution", initial: reason))
        }
        fields += redeemed.versionFields + [redeemed.dispensedField]
        return Form(
            view.medicine, action: action,
            fields: view.status.isDispensable && !isControlled ? fields + check.open.fields : [],
            button: "Dispense", cancel: action
        ) { html in
            html.styleSheet("prescriptions.css")
            for sentence in news { html.alert(sentence) }
            html.patientAndDose(view)
            html.alert(
                isControlled
                    ? PrescriptionView.controlled.sentences
                    : "Check an identity document, and ask about allergies and other medicines.",
                style: isControlled ? "" : "incomplete")
            if check.report.notChecked.contains(PrescriptionHandler.unreadOverride) {
                html.alert(PrescriptionHandler.unreadOverride)
            }
            html.safetyReport(check.report, with: [])
            html.terms(view)
        }
    }
}
