using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Certificates;
using Orchestrator.Core.Access;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Certificates;

/// <summary>The certificates of the caller's namespace, the internal CA and the ACME settings.</summary>
internal sealed class CertificateEndpoints(ApiContext context)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/swarmnet/v1/certificates", ListAsync).Requires(Verb.Read, "certificate");
        routes.MapGet("/swarmnet/v1/certificates/{host}", InspectAsync).Requires(Verb.Read, "certificate");
        routes.MapPost("/swarmnet/v1/certificates/{host}/renew", RenewAsync).Requires(Verb.Update, "certificate");
        routes.MapGet("/swarmnet/v1/internal-ca", ReadCaAsync).Requires(Verb.Read, "certificate");
        routes.MapGet("/swarmnet/v1/acme", ReadSettingsAsync).Requires(Verb.Read, "gateway-settings");
        routes.MapPost("/swarmnet/v1/acme", UpdateSettingsAsync).Requires(Verb.Update, "gateway-settings");
    }

    private Task ListAsync(HttpContext http)
    {
        var (state, now) = (context.RequireManager(http).State, context.Time.GetUtcNow());
        var services = ServicesByHost(state);
        var certificates = state.All(StoredKinds.Certificates).Values
            .Where(row => CertificateStatuses.IsVisible(state, row)).Select(row => ToDto(row, services, now));
        return Respond.JsonAsync(http, [.. certificates], CertificateJson.Wire.IReadOnlyListCertificateDto);
    }

    private Task InspectAsync(HttpContext http)
    {
        var state = context.RequireManager(http).State;
        var row = Find(state, http);
        var certificate = ToDto(row, ServicesByHost(state), context.Time.GetUtcNow());
        return Respond.JsonAsync(
            http, certificate with { Chain = row.Current?.Chain }, CertificateJson.Wire.CertificateDto);
    }

    private Task RenewAsync(HttpContext http) => context.RequireManager(http).CommitAndRespondAsync(
        http, state => [Change.Update(WithRenewalRequest(state, Find(state, http), context.Time.GetUtcNow()))],
        StatusCodes.Status204NoContent);

    private Task ReadCaAsync(HttpContext http)
    {
        var ca = context.RequireManager(http).State.All(StoredKinds.InternalCas).GetValueOrDefault(InternalCa.OnlyKey)
            ?? throw ApiException.Missing(
                "there is no internal CA yet: it is created with the first private domain, such as --domain app.test");
        return Respond.JsonAsync(
            http, new InternalCaDto { Certificate = ca.Certificate }, CertificateJson.Wire.InternalCaDto);
    }

    private Task ReadSettingsAsync(HttpContext http) => Respond.JsonAsync(
        http, AcmeSettingsWrites.ToDto(context.RequireManager(http).State), CertificateJson.Wire.AcmeSettingsDto);

    private async Task UpdateSettingsAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, CertificateJson.Wire.AcmeSettingsDto);
        await manager.CommitAndRespondAsync(
            http, state => AcmeSettingsWrites.Update(state, request, manager.Caller, manager.Time.GetUtcNow()),
            StatusCodes.Status204NoContent);
    }

    private static DomainCertificate WithRenewalRequest(StateSnapshot state, DomainCertificate row, DateTimeOffset now)
    {
        var settings = CertificateSources.SettingsOf(state);
        var rejection = row switch
        {
            { Source: CertificateSource.None } => "no service uses it",
            { Source: CertificateSource.Secret } =>
                "it comes from a secret: replace it with 'swarmnet secret update SECRET FILE'",
            { Failure: { IsRateLimited: true, RetryAt: { } at } failure }
                when at > now && failure.SettingsVersion == settings.Meta.Version =>
                $"the CA's rate limit lasts until {at.ToString("u", CultureInfo.InvariantCulture)}",
            { Source: CertificateSource.Acme } => CertificateSources.AcmeRejection(settings, row.Host, row.Namespace)
                ?? CertificateSources.StagingRejection(settings, row, now),
            _ => null,
        };
        return rejection is not null
            ? throw ApiException.Conflict($"cannot renew the certificate for {row.Host}: {rejection}")
            : row with
            {
                Meta = row.Meta.Touched(now),
                IsRenewalRequested = true,
                Order = row.Order is { Failures: > 0 } ? null : row.Order,
                Failure = row.Failure is { RetryAt: not null } last ? last with { RetryAt = now } : row.Failure,
            };
    }

    private static DomainCertificate Find(StateSnapshot state, HttpContext http) =>
        DomainName.Parse(http.RouteText("host")) is { } host
        && state.All(StoredKinds.Certificates).GetValueOrDefault(host) is { } row
        && CertificateStatuses.IsVisible(state, row)
            ? row
            : throw ApiException.Missing($"certificate {http.RouteText("host")} not found");

    private static ILookup<string, string> ServicesByHost(StateSnapshot state) => state.Services.Values
        .SelectMany(service => CertificateSources.HostsOf(service.Spec).Select(host => (host, service.Spec.Name)))
        .ToLookup(pair => pair.host, pair => pair.Name, StringComparer.Ordinal);

    private static CertificateDto ToDto(DomainCertificate row, ILookup<string, string> services, DateTimeOffset now)
    {
        var status = CertificateStatuses.Of(row, now);
        return new CertificateDto
        {
            Host = row.Host,
            Source = Wire.Name(status.Source),
            State = Wire.Name(status.State),
            Services = [.. services[row.Host].Order(StringComparer.Ordinal)],
            Origin = row.Current is { Origin.Length: > 0 } current ? current.Origin : null,
            Issuer = row.Current?.Issuer,
            Serial = row.Current?.Serial,
            NotBefore = row.Current?.NotBefore,
            NotAfter = status.ExpiresAt,
            NextAttempt = status.NextAttempt,
            Failures = row.Failure?.Count ?? 0,
            Error = row.Failure?.Error,
        };
    }
}
