import Contracts
package import FHIR
import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
package import RecordStore

/// Answers that carry one version of a resource, and the headers that name it.
package enum ResourceResponse {
    static func headers(_ row: VersionRow) -> HTTPFields {
        var fields = HTTPFields()
        fields.reserveCapacity(16)
        fields.append(HTTPField(name: .eTag, value: row.etag))
        fields.append(HTTPField(name: .lastModified, value: HTTPDate.format(row.lastUpdatedMs)))
        fields.append(HTTPField(name: .cairnRecord, value: row.record.description))
        return fields
    }

    /// Adds headers for a shared copy's custodian and for the record's sensitivity classes.
    static func marked(_ response: Response, _ sidecar: Sidecar) -> Response {
        var response = response
        if let origin = sidecar.origin {
            response.headers[.cairnCustodian] = origin.custodian.description
        }
        if !sidecar.sensitivity.isEmpty {
            response.headers[.cairnSensitivity] = sidecar.sensitivity.codes.joined(separator: ",")
        }
        return response
    }

    static func version(
        _ stored: StoredVersion, _ call: Call, subset: ResourceSubset? = nil
    ) throws -> Response {
        marked(try answer(stored.row, call) { try json(stored, subset: subset) }, stored.sidecar)
    }

    /// The JSON of a version, or 304 where the client has that version.
    static func answer(
        _ row: VersionRow, _ call: Call, json: () throws -> [UInt8]
    ) throws -> Response {
        try Conditions.requireUnmodified(row, call)
        let headers = headers(row)
        if Conditions.isUnchanged(row, call) {
            return Response.empty(.notModified, headers: headers)
        }
        return Response.json(try json(), isFHIR: true, headers: headers)
    }

    /// The resource as FHIR JSON. A raw file appears as a Binary without its data.
    package static func json(
        _ stored: StoredVersion, subset: ResourceSubset? = nil
    ) throws -> [UInt8] {
        let whole =
            stored.sidecar.form == .fhirJSON
            ? try stored.served() : BinaryResource.summary(stored.row, stored.sidecar)
        return try subset?.apply(to: whole) ?? whole
    }

    static func location(_ row: VersionRow) -> String {
        "\(row.reference)/_history/\(row.version)"
    }
}
