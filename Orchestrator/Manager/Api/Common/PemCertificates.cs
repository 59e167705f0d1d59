using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orchestrator.Manager.Api.Common;

internal static class PemCertificates
{
    /// <summary>Keeps only the certificates, in case the file also holds a key.</summary>
    /// <returns>null if the text has no certificate, or a malformed one</returns>
    public static string? Extract(string pem)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(pem);
            return certificates.Count > 0 ? certificates.ExportCertificatePems() : null;
        }
        catch (CryptographicException)
        {
            return null;
        }
        finally
        {
            foreach (var certificate in certificates)
                certificate.Dispose();
        }
    }
}
