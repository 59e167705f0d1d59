using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Images;

namespace Orchestrator.Manager.Api.Access;

/// <summary>The API's TLS port, public addresses and CA, and the list of allowed registries.</summary>
internal sealed class AccessSettingsEndpoints(ApiContext context)
{
    private const string Path = "/swarmnet/v1/access";
    private const string Kind = "access-settings";
    private const int MaxEntries = 100;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet(Path, InspectAsync).Requires(Verb.Read, Kind);
        routes.MapPost($"{Path}/update", UpdateAsync).Requires(Verb.Update, Kind);
        routes.MapPost($"{Path}/rotate-ca", RotateAsync).Requires(Verb.Update, Kind);
    }

    private Task InspectAsync(HttpContext http)
    {
        var state = context.RequireManager(http).State;
        return Respond.JsonAsync(http, new AccessSettingsDto
        {
            Addresses = state.Access?.Addresses ?? [],
            AllowedRegistries = state.Access?.AllowedRegistries ?? [],
            TlsPort = state.Access?.TlsPort ?? 0,
            Hosts = AccessSetup.HostsOf(state, context),
            CaCertificate = state.Access?.CaCertificate,
        }, AccessJson.Wire.AccessSettingsDto);
    }

    private async Task UpdateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, AccessJson.Wire.AccessSettingsDto);
        var addresses = Wire.OptionalSet("Addresses", request.Addresses, MaxEntries, Address);
        var registries =
            Wire.OptionalSet("AllowedRegistries", request.AllowedRegistries, MaxEntries, ImagePolicy.Normalize);
        if (request.TlsPort is { } port)
            TlsPortChange.Check(context, manager, port);
        await AccessSetup.EnsureAsync(manager, http.RequestAborted);
        await manager.CommitAsync(state => [Change.Update(state.Access! with
        {
            Addresses = addresses ?? state.Access.Addresses,
            AllowedRegistries = registries ?? state.Access.AllowedRegistries,
            TlsPort = request.TlsPort ?? state.Access.TlsPort,
        })], http.RequestAborted);
        if (request.TlsPort is { } stored)
            await TlsPortChange.AwaitListenerAsync(context, stored, http.RequestAborted);
        await Respond.EmptyAsync(http, StatusCodes.Status200OK);
    }

    /// <summary>Client certificates stay valid, because they are recognized by digest, not by issuer.</summary>
    private Task RotateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var fresh = ApiAuthority.Create(manager.Time.GetUtcNow());
        return manager.CommitAndRespondAsync(http, state => state.Access is { } old
            ? [Change.Update(old with
            {
                CaCertificate = fresh.CaCertificate, CaKey = fresh.CaKey, SigningKey = fresh.SigningKey,
            })]
            : throw ApiException.Conflict("the API has no CA yet: it is created with the first user"));
    }

    private static string Address(string text)
    {
        var url = text.Contains("://", StringComparison.Ordinal) ? text : $"tcp://{text}";
        return Uri.TryCreate(url, UriKind.Absolute, out var uri) && IsHostAndPort(uri)
            ? $"{uri.Host}:{(uri.Port < 0 ? Defaults.ApiPort : uri.Port)}"
            : throw ApiException.Bad($"Addresses: '{text}' is not a valid address: expected HOST or HOST:PORT");
    }

    private static bool IsHostAndPort(Uri uri) =>
        uri is { Scheme: "tcp", PathAndQuery: "/", UserInfo: "", Fragment: "", Port: not 0 }
        && uri.HostNameType is UriHostNameType.Dns or UriHostNameType.IPv4 or UriHostNameType.IPv6
        && System.Text.Ascii.IsValid(uri.Host);
}
