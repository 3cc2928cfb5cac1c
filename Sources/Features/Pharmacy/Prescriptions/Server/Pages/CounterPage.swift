import CairnKit
import Formulary
import PrescriptionsContract

/// /pharmacy: the worklist, the prescription behind a token or a line of it, and dispensing.
///
/// A pack that matches is dispensed at once. Any other is named on the page first, and so is the
/// lack of one.
extension PrescriptionHandler {
    /// The pharmacist has something to read or to explain.
    private struct Interruption: Error {
        let supply: Supply
    }

    private static let noPack = "no pack"

    static var scanForm: Form {
        let token = Field(
            "token", localized("Prescription token"), isRequired: true,
            hint: localized("Scan the patient's QR code, or paste the text below it."))
        return Form(
            localized("Dispense"), action: "/pharmacy", fields: [token],
            button: localized("Show prescription"))
    }

    /// The id of this member's prescription that the address names in place of a token.
    private var ownID: String? { get throws { try parameters.value("prescription") } }

    func pharmacyPage() async throws -> Response {
        try context.parameters.requireOnly(["prescription", "page"])
        let isPost = call.head.method == .post
        let values = isPost ? try await FormValues(call) : FormValues([:])
        if let id = try ownID {
            let token = try await token(ofOwn: "MedicationRequest/\(id)")
            return try await serve(pharmacy.redeem(token, as: pharmacist()), token, values)
        }
        guard isPost else { return try await scanPage() }
        let token: PrescriptionToken
        let redeemed: Pharmacy.Redeemed
        do {
            token = try PrescriptionToken(text: values["token"] ?? "")
            redeemed = try await pharmacy.redeem(token, as: pharmacist())
        } catch let error as NodeError
            where [.badRequest, .notFound, .gone, .memberLeft].contains(error.code)
        {
            let errors = [FormError("token", error.sentences)]
            return await page(form: Self.scanForm, draft: values, errors: errors)
        }
        return try await serve(redeemed, token, values)
    }

    private func scanPage() async throws -> Response {
        let (list, part) = try await worklist(size: Self.pageRowsMax)
        let form = Self.scanForm
        return await page(title: form.title, kind: "form") { html in
            form.write(&html)
            html.waiting(list, page: part)
        }
    }

    private func serve(
        _ redeemed: Pharmacy.Redeemed, _ token: PrescriptionToken, _ values: FormValues
    ) async throws -> Response {
        guard values["quantity"] != nil || values["step"] != nil else {
            forgetSeen()
            return try await counter(redeemed, token, values)
        }
        guard let quantity = values["quantity"].flatMap(Amount.init(typed:)) else {
            let ambiguity = values["quantity"].flatMap(DecimalText.ambiguity)
            return try await counter(
                redeemed, token, values,
                ambiguity ?? localized("Enter a quantity above 0, such as 30 or 2.5."))
        }
        do {
            let fill = try await dispense(token, quantity, values)
            return .saved(next: "/pharmacy/dispenses/\(DispenseRecord.id(of: fill))")
        } catch let interruption as Interruption {
            var page = try await counter(redeemed, token, values, supply: interruption.supply)
            page.status = .conflict
            return page
        } catch let error as NodeError where error.code == .notConfirmed {
            guard let fill = try pharmacy.unconfirmedFill(of: redeemed.view.id) else { throw error }
            return await unconfirmedPage(fill)
        } catch let error as NodeError where [.badRequest, .conflict].contains(error.code) {
            var redeemed = redeemed
            redeemed.view.entry = try ledger.entry(redeemed.view.id) ?? redeemed.view.entry
            var page = try await counter(redeemed, token, values, error.sentences)
            page.status = ProblemTable.status(error.code)
            return page
        }
    }

    private func dispense(_ token: PrescriptionToken, _ quantity: Amount, _ values: FormValues)
        async throws -> Identifier
    {
        let product = values["stock"] ?? values["product"]
        try Reason.require(["the product": product, "a reason": values["substitution"]])
        guard values["stock"] == nil || values["pack"] ?? values["product"] == nil else {
            throw NodeError(
                .badRequest,
                translatable("choose counted stock only without a pack code or a typed product"))
        }
        let codes = values.list("pack").flatMap { $0.split(separator: "\n") }
            .filter { !$0.allSatisfy(\.isWhitespace) }.map(String.init)
        return try await pharmacy.dispense(
            token, quantity, packs: codes, product: product,
            key: values.idempotencyKey, as: pharmacist()
        ) { redeemed, supply in
            var supply = supply
            try await self.requireOwnSeen(token, values)
            guard redeemed.news(since: values).isEmpty else {
                throw Interruption(supply: supply)
            }
            // A reason is for the product that the page named, not for one scanned since.
            let wasNamed = values["named"] == supply.title ?? Self.noPack
            let isUnscanned = supply.title == nil && values["step"] != nil
            if wasNamed, supply.isSubstitute { supply.substitutionReason = values["substitution"] }
            guard wasNamed || supply.uncompared.isEmpty && !isUnscanned,
                supply.refusal(for: redeemed.view) == nil
            else { throw Interruption(supply: supply) }
            let check = try await self.check(redeemed, token, supply)
            guard check.open.isEmpty || check.open.reason(in: values.override) != nil else {
                throw Interruption(supply: supply)
            }
            return try clearing(supply, check, by: values.override)
        }.fill
    }

    /// The form machinery compares a prescription that the address names. One behind a token may
    /// be another member's or hidden from the pharmacist, and so its form has `versionFields`.
    private func requireOwnSeen(_ token: PrescriptionToken, _ values: FormValues) async throws {
        guard try ownID != nil, let row = try records.index.current(record: token.record) else {
            return
        }
        try await requireSeen([row], values)
    }

    /// A prescription, with the form to dispense from it if that is possible.
    private func counter(
        _ redeemed: Pharmacy.Redeemed, _ token: PrescriptionToken, _ values: FormValues,
        _ problem: String? = nil, supply: Supply? = nil
    ) async throws -> Response {
        let view = redeemed.view
        if let fill = try pharmacy.unconfirmedFill(of: view.id) {
            return await unconfirmedPage(fill)
        }
        guard view.status.isDispensable else {
            return await page(title: view.medicine) { html in
                html.styleSheet("prescriptions.css")
                let cause =
                    view.ending.map(translated)
                    ?? localized("it is \(translatedTerm(view.status.words))")
                html.alert(problem ?? localized("This prescription cannot be dispensed: \(cause)."))
                html.prescription(view)
                html.buttonRow(localized("Scan another"), "/pharmacy")
            }
        }
        let check = try await self.check(redeemed, token, supply)
        var fields: [Field] = try ownID == nil ? redeemed.versionFields : []
        fields.append(redeemed.dispensedField)
        fields += try self.fields(view, token, values, supply) + check.open.fields
        if let reason = check.open.reason(in: values.override) {
            fields[fields.count - 1].initial = reason
        }
        let form = Form(
            view.medicine, action: try ownID.map(Self.counterPath) ?? "/pharmacy", fields: fields,
            button: localized("Dispense"),
            cancel: "/pharmacy"
        ) { html in
            html.styleSheet("prescriptions.css")
            html.patientAndDose(view)
            if let supply { html.supply(supply, for: view) }
            if check.report.notChecked.contains(Self.unreadOverride) {
                html.alert(translated(Self.unreadOverride))
            }
            // The prescriber's overrides do not hold for a substitute.
            let isSubstitute = supply?.isSubstitute == true
            html.safetyReport(check.report, with: isSubstitute ? [] : check.overrides)
            if isSubstitute { html.overrides(check.overrides) }
            html.terms(view)
        }
        var errors = problem.map { [FormError(nil, $0)] } ?? check.open.errors(in: values)
        errors = redeemed.news(since: values).map { FormError(nil, $0) } + errors
        if let supply, values["named"] == supply.title, supply.refusal(for: view) != nil,
            view.order.allowsSubstitution
        {
            errors.append(FormError("substitution", Reason.request))
        }
        // As a draft, what was typed at an earlier step stays if the prescription changes.
        return await (check.patient.map(about) ?? context)
            .page(form: form, draft: FormValues(initial: fields), errors: errors)
    }

    private func fields(
        _ view: PrescriptionView, _ token: PrescriptionToken, _ values: FormValues,
        _ supply: Supply?
    ) throws -> [Field] {
        let counted = try pharmacy.stock.lines().map {
            (value: $0.product, label: "\($0.product) (\($0.shown))")
        }
        let stock = Field(
            "stock", localized("Counted stock"), .select(counted),
            hint: localized("For stock without serial numbers."), initial: values["stock"] ?? "")
        let substitution = Field(
            "substitution", localized("Reason for the substitution"), isRequired: true,
            hint: localized("Or scan the prescribed pack instead."),
            initial: supply?.substitutionReason ?? "")
        var fields = [
            Field("step", "", .hidden, initial: "dispense"),
            Field("named", "", .hidden, initial: supply.map { $0.title ?? Self.noPack } ?? ""),
            Field(
                "quantity", localized("Quantity"), isRequired: true,
                hint: localized("At most \(view.shown(view.entry.available)) now."),
                initial: values["quantity"]
                    ?? DecimalText.editable(Amount(view.entry.available).description)),
            Field(
                "pack", localized("Pack codes"), .lines,
                hint: localized("Scan each pack's DataMatrix code, one on each line."),
                initial: values["pack"] ?? ""),
            Field(
                "product", localized("Product"),
                hint: localized("For a pack without a code: name, strength and form."),
                initial: values["product"] ?? ""),
        ]
        if try ownID == nil { fields.append(Field("token", "", .hidden, initial: token.text)) }
        if !counted.isEmpty { fields.append(stock) }
        if supply?.isSubstitute == true, view.order.allowsSubstitution {
            fields.append(substitution)
        }
        return fields
    }
}

/// A counter dispenses only the version that its page showed. Another member's prescription is in
/// no index here, so the form itself says which that was.
extension Pharmacy.Redeemed {
    /// The hidden fields that `change(since:)` reads.
    var versionFields: [Field] {
        let parts: [String?] = [
            view.medicine, DosageText.shown(view.order.json), view.shown(view.entry.terms.quantity),
        ]
        return [
            Field("version", "", .hidden, initial: "\(answer.version)"),
            Field("shown", "", .hidden, initial: Local.joined(parts.compactMap(\.self))),
        ]
    }

    /// The hidden field by which `news(since:)` notices a dispense.
    var dispensedField: Field {
        Field("dispensed", "", .hidden, initial: "\(view.entry.dispensed)")
    }

    /// What has happened since a form was written. A colleague's dispense changes no version, and
    /// the same click would hand over the next repeat.
    func news(since values: FormValues) -> [String] {
        var news = [change(since: values)].compactMap(\.self)
        if let dispensed = values["dispensed"], dispensed != "\(view.entry.dispensed)" {
            news.append(
                localized("A dispense was made or undone since you opened it. Check what is left."))
        }
        return news
    }

    /// What to tell the pharmacist if her form was for another version.
    private func change(since values: FormValues) -> String? {
        guard let version = values["version"], version != "\(answer.version)" else { return nil }
        let before = values["shown"] ?? ""
        return localized(
            "The prescription has changed since you opened it. Read it again. It was: \(before).")
    }
}

extension NodeError {
    /// Message and hint, for a page.
    var sentences: String {
        [message, hint].compactMap { $0 }.map {
            ConsolePage.sentence(translated(localized(key: $0)))
        }.joined(separator: " ")
    }
}
