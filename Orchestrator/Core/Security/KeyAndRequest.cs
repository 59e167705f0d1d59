using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orchestrator.Core.Security;

/// <summary>A new private key and its certificate signing request. The key never leaves this host.</summary>
public sealed class KeyAndRequest : IDisposable
{
    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

    public KeyAndRequest()
    {
        // The CA uses only the public key, so the subject is a placeholder.
        var request = new CertificateRequest(new X500DistinguishedName("CN=node"), _key, HashAlgorithmName.SHA256);
        RequestPem = request.CreateSigningRequestPem();
    }

    /// <summary>PKCS 10, PEM.</summary>
    public string RequestPem { get; }

    /// <summary>Combines the key with the certificate that the CA issued for the request.</summary>
    /// <exception cref="InvalidDataException">the certificate is malformed, of another key or another CA</exception>
    public NodeIdentity Complete(string certificatePem, string caPem) => NodeIdentity.Of(certificatePem, _key, caPem);

    public void Dispose() => _key.Dispose();
}
