using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;

namespace Orchestrator.Manager.Leader.Certificates;

/// <summary>The JSON web signatures of RFC 8555, with keys on P-256.</summary>
internal static class AcmeSignatures
{
    public static AcmeAccount NewAccount(string directoryUrl, DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return new AcmeAccount
        {
            DirectoryUrl = directoryUrl,
            Meta = ObjectMeta.New(now),
            PrivateKey = key.ExportPkcs8PrivateKeyPem(),
            Thumbprint = Base64Url.EncodeToString(SHA256.HashData(Encoding.UTF8.GetBytes(JwkOf(key).ToJsonString()))),
        };
    }

    /// <param name="accountUrl">empty to send the public key instead</param>
    /// <param name="payload">null for POST-as-GET</param>
    public static string Sign(ECDsa key, string accountUrl, string url, string nonce, JsonObject? payload)
    {
        var header = new JsonObject { ["alg"] = "ES256", ["nonce"] = nonce, ["url"] = url };
        if (accountUrl.Length > 0)
            header["kid"] = accountUrl;
        else
            header["jwk"] = JwkOf(key);
        return Envelope(header, payload, input => key.SignData(input, HashAlgorithmName.SHA256)).ToJsonString();
    }

    public static JsonObject ExternalAccountBinding(ECDsa key, AcmeSettings settings, string url) => Envelope(
        new JsonObject { ["alg"] = "HS256", ["kid"] = settings.EabKeyId, ["url"] = url }, JwkOf(key),
        input => HMACSHA256.HashData(Base64Url.DecodeFromChars(settings.EabHmacKey), input));

    /// <summary>The members are in the order that the thumbprint requires.</summary>
    private static JsonObject JwkOf(ECDsa key)
    {
        var point = key.ExportParameters(false).Q;
        return new JsonObject
        {
            ["crv"] = "P-256", ["kty"] = "EC",
            ["x"] = Base64Url.EncodeToString(point.X), ["y"] = Base64Url.EncodeToString(point.Y),
        };
    }

    private static JsonObject Envelope(JsonObject header, JsonObject? payload, Func<byte[], byte[]> sign)
    {
        var (head, body) = (Encode(header), payload is null ? "" : Encode(payload));
        return new JsonObject
        {
            ["protected"] = head,
            ["payload"] = body,
            ["signature"] = Base64Url.EncodeToString(sign(Encoding.ASCII.GetBytes($"{head}.{body}"))),
        };
    }

    private static string Encode(JsonObject json) =>
        Base64Url.EncodeToString(Encoding.UTF8.GetBytes(json.ToJsonString()));
}
