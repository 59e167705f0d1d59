using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;

namespace Orchestrator.Core.Security;

/// <summary>
/// What browsers and other programs are shown that know nothing of the cluster's own CA. Files that change are read
/// again: certificates that renew themselves need no restart.
/// </summary>
public sealed partial class WebCertificate : IDisposable
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(365);

    /// <summary>One of our own is replaced when it has less than this left.</summary>
    private static readonly TimeSpan Reserve = TimeSpan.FromDays(30);

    private readonly string _certificatePath;
    private readonly string _keyPath;
    private readonly string? _ownName;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly Lock _gate = new();
    private DiskSeal _seal = DiskSeal.None;
    private bool _isTemporary;
    private X509Certificate2? _leaf;
    private SslServerAuthenticationOptions _options = new();
    private (DateTime, DateTime) _readAt;

    private WebCertificate(string certificate, string key, string? ownName, TimeProvider time, ILogger logger) =>
        (_certificatePath, _keyPath, _ownName, _time, _logger) = (certificate, key, ownName, time, logger);

    /// <param name="certificate">path of a PEM file: the certificate, and those between it and a known CA</param>
    /// <param name="key">path of its key, PEM without a password</param>
    /// <exception cref="InvalidDataException">they cannot be used</exception>
    public static WebCertificate FromFiles(string certificate, string key, TimeProvider time, ILogger logger)
    {
        var found = new WebCertificate(certificate, key, ownName: null, time, logger);
        found.Read();
        return found;
    }

    /// <summary>
    /// One that no program knows: its user has to compare <see cref="Fingerprint"/>. Made when first needed.
    /// </summary>
    /// <param name="path">where it is kept, so that it needs to be accepted once</param>
    /// <param name="seal">encrypts the file; while it is locked, a temporary certificate is served</param>
    public static WebCertificate OfOurOwn(
        string path, string hostname, TimeProvider time, ILogger logger, DiskSeal? seal = null) =>
        new(path, path, hostname, time, logger) { _seal = seal ?? DiskSeal.None };

    /// <summary>SHA-256, as browsers show it.</summary>
    public string Fingerprint
    {
        get
        {
            Current();
            return string.Join(':', _leaf!.GetCertHash(HashAlgorithmName.SHA256).Select(part => $"{part:X2}"));
        }
    }

    /// <summary>For one handshake.</summary>
    public SslServerAuthenticationOptions Current()
    {
        lock (_gate)
        {
            if (_isTemporary && !_seal.IsLocked)
                (_leaf, _isTemporary) = (null, false);
            if (_ownName is not null && (_leaf is null || _leaf.NotAfter - _time.GetUtcNow().UtcDateTime < Reserve))
                MakeOwn();
            else if (!_isTemporary && ChangedAt() != _readAt)
                ReadAgain();
            return _options;
        }
    }

    public void Dispose() => _leaf?.Dispose();

    private (DateTime, DateTime) ChangedAt() =>
        (File.GetLastWriteTimeUtc(_certificatePath), File.GetLastWriteTimeUtc(_keyPath));

    /// <summary>What is half written counts when it is whole.</summary>
    private void ReadAgain()
    {
        try
        {
            Read();
        }
        catch (InvalidDataException e)
        {
            _readAt = ChangedAt();
            LogKept(_logger, e.Message);
        }
    }

    private void Read()
    {
        var changed = ChangedAt();
        try
        {
            Func<string, string> read = _ownName is null ? File.ReadAllText : _seal.ReadText;
            Use(read(_certificatePath), read(_keyPath));
            _readAt = changed;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException or IOException
            or UnauthorizedAccessException)
        {
            throw new InvalidDataException(
                $"{_certificatePath} and {_keyPath} are not a valid certificate and key pair (PEM, "
                + "without a password): " + e.Message, e);
        }
    }

    private void Use(string certificatePem, string keyPem)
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

    private void MakeOwn()
    {
        _isTemporary = _seal.IsLocked;
        if (_leaf is null && !_isTemporary && File.Exists(_certificatePath))
        {
            ReadAgain();
            if (_leaf is not null && _leaf.NotAfter - _time.GetUtcNow().UtcDateTime >= Reserve)
                return;
        }
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(
            new X500DistinguishedName($"CN={_ownName}"), key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(_ownName!);
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, true));
        var now = _time.GetUtcNow();
        var pem = $"{request.SelfSign(now, now + Lifetime)}\n{key.ExportPkcs8PrivateKeyPem()}\n";
        if (_isTemporary)
        {
            Use(pem, pem);
            return;
        }
        _seal.WriteFile(_certificatePath, System.Text.Encoding.ASCII.GetBytes(pem));
        Read();
    }

    [LoggerMessage(LogLevel.Warning, "cannot reload the HTTPS certificate, keeping the current one: {Reason}")]
    private static partial void LogKept(ILogger logger, string reason);
}
