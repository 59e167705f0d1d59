using System.Buffers.Text;
using Orchestrator.Control.Certificates;
using Orchestrator.Core.Access;

namespace Orchestrator.Manager.Api.Certificates;

/// <summary>Converts and validates the ACME settings. Pure.</summary>
internal static class AcmeSettingsWrites
{
    private const int MaxTextLength = 1024;

    public static AcmeSettingsDto ToDto(StateSnapshot state)
    {
        var settings = CertificateSources.SettingsOf(state);
        return new AcmeSettingsDto
        {
            Directory = settings.DirectoryUrl, Email = settings.Email, Root = settings.Roots,
            EabKeyId = settings.EabKeyId, Account = ServedCertificates.AccountOf(state)?.Url ?? "",
            Dns = [.. settings.DnsDomains.Select(domain => DnsDomainWrites.ToDto(state, domain))],
        };
    }

    public static IEnumerable<Change> Update(
        StateSnapshot state, AcmeSettingsDto request, Caller caller, DateTimeOffset now)
    {
        var old = CertificateSources.SettingsOf(state);
        var next = old with
        {
            DirectoryUrl = request.Directory is null ? old.DirectoryUrl : ReadDirectory(request.Directory),
            Email = request.Email is null ? old.Email : ReadEmail(request.Email),
        };
        // The root certificate and the external account binding (EAB) belong to one CA.
        if (next.DirectoryUrl != old.DirectoryUrl)
            next = next with { Roots = "", EabKeyId = "", EabHmacKey = "" };
        if (request.Root is not null)
            next = next with { Roots = ReadRoots(request.Root) };
        if (request.EabKeyId is not null || request.EabKey is not null)
            next = WithBinding(next, request.EabKeyId ?? "", request.EabKey ?? "");
        if (DnsDomainWrites.IsRequested(request))
            next = DnsDomainWrites.Apply(state, next, request, caller);
        if (next == old)
            yield break;
        yield return old.Meta.Version == 0
            ? Change.Create(next with { Meta = ObjectMeta.New(now) })
            : Change.Update(next with { Meta = old.Meta.Touched(now) });
        // A new external account binding applies only at registration, so the existing account is deleted.
        if (next.DirectoryUrl == old.DirectoryUrl && next.EabKeyId != old.EabKeyId && next.EabKeyId.Length > 0
            && ServedCertificates.AccountOf(state) is { Url.Length: > 0 } account)
            yield return Change.Delete(account);
    }

    private static string ReadDirectory(string text) => text switch
    {
        "" or "production" => AcmeSettings.LetsEncrypt,
        "staging" => AcmeSettings.LetsEncryptStaging,
        { Length: <= MaxTextLength } when Uri.TryCreate(text, UriKind.Absolute, out var url)
            && url is { Scheme: "https", UserInfo: "", Fragment: "" } => url.AbsoluteUri,
        _ => throw ApiException.Bad(
            "invalid ACME directory: use an https URL without credentials, or production or staging for Let's Encrypt"),
    };

    private static string ReadEmail(string text) =>
        text.Length == 0 || (text.Length <= 254 && text.Split('@') is [{ Length: > 0 }, { Length: > 0 }]
            && text.All(c => c is > ' ' and <= '~' and not (',' or '?' or '<' or '>' or ':')))
            ? text
            : throw ApiException.Bad("invalid ACME email: use one address, such as admin@example.com");

    private static string ReadRoots(string text)
    {
        if (text.Length == 0)
            return "";
        if (text.Length > PemBundle.MaxBytes)
            throw ApiException.Bad($"the ACME root is larger than {PemBundle.MaxBytes / 1024} KiB");
        var bundle = PemBundle.ParseText(text);
        if (bundle.Problem is { } problem)
            throw ApiException.Bad($"the ACME root {problem}");
        if (!bundle.Keys.IsEmpty)
            throw ApiException.Bad("the ACME root contains a private key: remove it");
        return string.Concat(bundle.Certificates.Select(certificate => certificate.Pem + "\n"));
    }

    private static AcmeSettings WithBinding(AcmeSettings settings, string id, string key)
    {
        if ((id.Length == 0) != (key.Length == 0))
            throw ApiException.Bad("external account binding needs both a key ID and a key; an empty ID removes it");
        // Some CAs show the key in standard base64.
        key = key.Trim().Replace('+', '-').Replace('/', '_').TrimEnd('=');
        if (id.Length > MaxTextLength || id.Any(char.IsControl))
            throw ApiException.Bad($"invalid EAB key ID: use at most {MaxTextLength} printable characters");
        return id.Length == 0 || (key.Length is > 0 and <= MaxTextLength && Base64Url.IsValid(key))
            ? settings with { EabKeyId = id, EabHmacKey = key }
            : throw ApiException.Bad("invalid EAB key: use the HMAC key in base64url, as the CA shows it");
    }
}
