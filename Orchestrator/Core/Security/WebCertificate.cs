using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;

namespace Orchestrator.Core.Security;

/// <summary>The HTTPS certificate for clients that do not trust the cluster's CA. Reloads renewed files.</summary>
public sealed partial class WebCertificate : IDisposable
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(365);

    /// <summary>A self-signed certificate is replaced when it has less than this left.</summary>
    private static readonly TimeSpan RenewBefore = TimeSpan.FromDays(30);

    private readonly string _certificatePath;
    private readonly string _keyPath;
    private readonly string? _selfSignedName;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly Lock _lock = new();
    private DiskEncryption _diskEncryption = DiskEncryption.None;
    private bool _isTemporary;
    private X509Certificate2? _leaf;
    private SslServerAuthenticationOptions _options = new();
    private (DateTime, DateTime) _loadedWriteTimes;

    private WebCertificate(string certificate, string key, string? selfSignedName, TimeProvider time, ILogger logger) =>
        (_certificatePath, _keyPath, _selfSignedName, _time, _logger) =
            (certificate, key, selfSignedName, time, logger);

    /// <param name="certificate">path of a PEM file with the certificate and its intermediates</param>
    /// <param name="key">path of its key, PEM without a password</param>
    /// <exception cref="InvalidDataException">the files are not a valid certificate and key</exception>
    public static WebCertificate FromFiles(string certificate, string key, TimeProvider time, ILogger logger)
    {
        var found = new WebCertificate(certificate, key, selfSignedName: null, time, logger);
        found.Read();
        return found;
    }

    /// <summary>A self-signed certificate, created on first use. Users verify <see cref="Fingerprint"/>.</summary>
    /// <param name="path">where it is stored, so that users need to accept it only once</param>
    /// <param name="encryption">autolock's file encryption; until the unlock, a temporary certificate is served</param>
    public static WebCertificate SelfSigned(
        string path, string hostname, TimeProvider time, ILogger logger, DiskEncryption? encryption = null) =>
        new(path, path, hostname, time, logger) { _diskEncryption = encryption ?? DiskEncryption.None };

    /// <summary>SHA-256, as browsers show it.</summary>
    public string Fingerprint
    {
        get
        {
            Current();
            return string.Join(':', _leaf!.GetCertHash(HashAlgorithmName.SHA256).Select(part => $"{part:X2}"));
        }
    }

    /// <summary>The TLS options for one handshake.</summary>
    public SslServerAuthenticationOptions Current()
    {
        lock (_lock)
        {
            if (_isTemporary && !_diskEncryption.IsLocked)
                (_leaf, _isTemporary) = (null, false);
            if (_selfSignedName is not null && NeedsRenewal())
                EnsureSelfSigned();
            else if (!_isTemporary && WriteTimes() != _loadedWriteTimes)
                Reload();
            return _options;
        }
    }

    public void Dispose() => _leaf?.Dispose();

    private bool NeedsRenewal() => _leaf is null || _leaf.NotAfter - _time.GetUtcNow().UtcDateTime < RenewBefore;

    private (DateTime, DateTime) WriteTimes() =>
        (File.GetLastWriteTimeUtc(_certificatePath), File.GetLastWriteTimeUtc(_keyPath));

    /// <summary>Keeps the current certificate while the files are invalid, such as partly written.</summary>
    private void Reload()
    {
        try
        {
            Read();
        }
        catch (InvalidDataException e)
        {
            _loadedWriteTimes = WriteTimes();
            LogReloadFailed(_logger, e.Message);
        }
    }

    private void Read()
    {
        var changed = WriteTimes();
        try
        {
            Func<string, string> read = _selfSignedName is null ? File.ReadAllText : _diskEncryption.ReadText;
            Load(read(_certificatePath), read(_keyPath));
            _loadedWriteTimes = changed;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException or IOException
            or UnauthorizedAccessException)
        {
            throw new InvalidDataException(
                $"{_certificatePath} and {_keyPath} are not a valid certificate and key pair (PEM, "
                + "without a password): " + e.Message, e);
        }
    }

    private void Load(string certificatePem, string keyPem)
    {
        var leaf = X509Certificate2.CreateFromPem(certificatePem, keyPem);
        var chain = new X509Certificate2Collection();
        chain.ImportFromPem(certificatePem);
        _options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = SslStreamCertificateContext.Create(leaf, chain, offline: true),
        };
        _leaf = leaf;
    }

    private void EnsureSelfSigned()
    {
        _isTemporary = _diskEncryption.IsLocked;
        if (_leaf is null && !_isTemporary && File.Exists(_certificatePath))
        {
            Reload();
            if (!NeedsRenewal())
                return;
        }
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(
            new X500DistinguishedName($"CN={_selfSignedName}"), key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(_selfSignedName!);
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, true));
        var now = _time.GetUtcNow();
        var pem = $"{request.SelfSign(now, now + Lifetime)}\n{key.ExportPkcs8PrivateKeyPem()}\n";
        if (_isTemporary)
        {
            Load(pem, pem);
            return;
        }
        _diskEncryption.WriteFile(_certificatePath, System.Text.Encoding.ASCII.GetBytes(pem));
        Read();
    }

    [LoggerMessage(LogLevel.Warning, "cannot reload the HTTPS certificate, keeping the current one: {Reason}")]
    private static partial void LogReloadFailed(ILogger logger, string reason);
}
