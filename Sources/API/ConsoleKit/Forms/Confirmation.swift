package import HTTPKit
package import Hummingbird
import LedgerCore
import Localization

extension Form {
    /// The box that confirms warnings; `nil` if there are none, or it was ticked for these values.
    package func confirmation(of warnings: [String], _ values: FormValues) -> Field? {
        let shown = [[action], warnings] + fields.map { values.list($0.name) }
        let digest = "\(Digest.sha256(Array("\(shown)".utf8)))"
        guard !warnings.isEmpty, values["confirmed"] != digest else { return nil }
        let option = (digest, localized("I have checked this. Save it as entered."))
        return Field("confirmed", localized("Confirmation"), .checkboxes([option]))
    }
}

extension RouteHandler {
    /// The form again, with warnings and a box to confirm them; `nil` if there are none, or they
    /// were confirmed. A confirmation holds only for the values and warnings that were shown.
    ///
    /// - Parameter details: shown above the form, in place of the warnings' sentences.
    package func confirmation(
        of warnings: [String], _ form: Form, _ values: FormValues, details: PageSection? = nil
    ) async -> Response? {
        guard let box = form.confirmation(of: warnings, values) else { return nil }
        var asking = form
        asking.fields.insert(box, at: 0)
        asking.introduction = { html in
            form.introduction?(&html)
            details?(&html)
        }
        let sentences =
            details == nil ? warnings : [localized("Read the warnings above, then confirm.")]
        return await page(form: asking, draft: values, errors: sentences.map { FormError(nil, $0) })
    }
}
