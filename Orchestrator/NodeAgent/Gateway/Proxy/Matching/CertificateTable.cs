using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Matching;

/// <summary>Certificates by server name. Each is loaded at its first handshake, and kept until it changes.</summary>
internal sealed class CertificateTable
{
    private readonly Dictionary<(string Chain, string Key), Entry> _entries = [];
    private readonly HostTable<Entry> _hosts;

    public CertificateTable(ImmutableArray<ServedCertificate> certificates, CertificateTable? before)
    {
        _hosts = new HostTable<Entry>(certificates.Select(certificate => (certificate.Host, EntryOf(certificate))));

        Entry EntryOf(ServedCertificate certificate)
        {
            var key = (certificate.Chain, certificate.PrivateKey);
            if (!_entries.TryGetValue(key, out var entry))
            {
                entry = before?._entries.GetValueOrDefault(key) ?? new Entry(certificate);
                _entries[(entry.Certificate.Chain, entry.Certificate.PrivateKey)] = entry;
            }
            return entry;
        }
    }

    public IEnumerable<string> Problems => _entries.Values.Select(entry => entry.Problem).OfType<string>();

    public SslStreamCertificateContext? Find(string serverName)
    {
        var name = HostTable<Entry>.NameOf(serverName);
        return _hosts.Exact(name)?.Context ?? _hosts.Wildcard(name)?.Context;
    }

    private sealed class Entry
    {
        private readonly Lazy<SslStreamCertificateContext?> _context;

        public Entry(ServedCertificate certificate)
        {
            Certificate = certificate;
            _context = new Lazy<SslStreamCertificateContext?>(Load);
        }

        public ServedCertificate Certificate { get; }

        public SslStreamCertificateContext? Context => _context.Value;

        public string? Problem { get; private set; }

        private SslStreamCertificateContext? Load()
        {
            try
            {
                var chain = new X509Certificate2Collection();
                chain.ImportFromPem(Certificate.Chain);

                // Without trusted roots the chain is sent as given, and does not depend on this host's trust store.
                return SslStreamCertificateContext.Create(
                    X509Certificate2.CreateFromPem(Certificate.Chain, Certificate.PrivateKey), chain, offline: true,
                    SslCertificateTrust.CreateForX509Collection([]));
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                Problem = $"cannot load the {Certificate}: {e.Message}";
                return null;
            }
        }
    }
}
