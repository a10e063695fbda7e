// For other packages of this repository. These names may change with the code that uses them.
export { subjectField } from "./client-certificate.ts";
export { sentBy } from "./peer.ts";
export { RefusalLog } from "./refusal-log.ts";
export { keyHashOf } from "./revocation.ts";
export { Certificate, certificatesOf } from "./x509/certificate.ts";
export { element, elementsOf, integer, oid, TAG, time } from "./x509/der.ts";
export { issue, type KeyPair, pem } from "./x509/issue.ts";
export { TrustStore } from "./x509/trust-store.ts";
export { verify } from "./x509/verify.ts";
