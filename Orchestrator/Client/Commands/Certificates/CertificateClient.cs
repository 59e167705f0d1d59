using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Certificates;

internal static class CertificateClient
{
    private const string Collection = "swarmnet/v1/certificates";
    private const string Settings = "/swarmnet/v1/acme";

    public static ArgumentKind Kind { get; } = new("host", async (api, ct) =>
        (await api.ListCertificatesAsync(ct)).Select(certificate => certificate.Host));

    public static Task<IReadOnlyList<CertificateDto>> ListCertificatesAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync($"/{Collection}", () => CertificateJson.Wire.IReadOnlyListCertificateDto, ct);

    public static Task<ApiDocument<CertificateDto>> InspectCertificateAsync(
        this ApiClient api, string host, CancellationToken ct) =>
        api.GetDocumentAsync(ApiQuery.Path(Collection, host), () => CertificateJson.Wire.CertificateDto, ct);

    public static Task RenewCertificateAsync(this ApiClient api, string host, CancellationToken ct) =>
        api.PostAsync(ApiQuery.Path(Collection, host, "/renew"), null, ct);

    public static Task<InternalCaDto> ReadInternalCaAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync("/swarmnet/v1/internal-ca", () => CertificateJson.Wire.InternalCaDto, ct);

    public static Task<ApiDocument<AcmeSettingsDto>> InspectAcmeAsync(this ApiClient api, CancellationToken ct) =>
        api.GetDocumentAsync(Settings, () => CertificateJson.Wire.AcmeSettingsDto, ct);

    public static Task UpdateAcmeAsync(this ApiClient api, AcmeSettingsDto changes, CancellationToken ct) =>
        api.PostAsync(Settings, ApiBody.Of(changes, CertificateJson.Wire.AcmeSettingsDto), ct);
}
