using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Oidc;

internal sealed class IdentityProviderEndpoints(ApiContext context)
{
    private const string Path = "/swarmnet/v1/identity-providers";
    private const string Kind = "identity-provider";
    private const int MaxProviders = 50;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet(Path, ListAsync).Requires(Verb.Read, Kind);
        routes.MapPost(Path, CreateAsync).Requires(Verb.Create, Kind);
        routes.MapGet($"{Path}/{{name}}", InspectAsync).Requires(Verb.Read, Kind);
        routes.MapPost($"{Path}/{{name}}/update", UpdateAsync).Requires(Verb.Update, Kind);
        routes.MapDelete($"{Path}/{{name}}", RemoveAsync).Requires(Verb.Delete, Kind);
    }

    private Task ListAsync(HttpContext http)
    {
        var providers = context.RequireManager(http).State.All(StoredKinds.IdentityProviders).Values
            .OrderBy(provider => provider.Name, StringComparer.Ordinal).Select(ProviderMapper.ToDto);
        return Respond.JsonAsync(http, [.. providers], OidcJson.Wire.IReadOnlyListIdentityProviderDto);
    }

    private Task InspectAsync(HttpContext http) => Respond.JsonAsync(
        http, ProviderMapper.ToDto(Find(http, context.RequireManager(http).State)), OidcJson.Wire.IdentityProviderDto);

    private async Task CreateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, OidcJson.Wire.IdentityProviderDto);
        var provider = ProviderMapper.Apply(
            ProviderMapper.Create(request, manager.Time.GetUtcNow()), request, manager.Caller.Namespace);
        Decide(manager.State); // before any request to the issuer
        await VerifyAsync(provider, manager.Time);
        await AccessSetup.EnsureAsync(manager, http.RequestAborted);
        await manager.CommitAndRespondAsync(http, Decide, StatusCodes.Status201Created);

        IEnumerable<Change> Decide(StateSnapshot state)
        {
            var all = state.All(StoredKinds.IdentityProviders);
            if (all.ContainsKey(provider.Name))
                throw ApiException.Conflict($"identity provider {provider.Name} already exists");
            if (all.Values.FirstOrDefault(other => other.UniqueName == provider.UniqueName) is { } same)
                throw ApiException.Conflict($"identity provider {same.Name} already has this issuer and audience");
            return all.Count < MaxProviders
                ? [.. RequireGrantable(http, state, provider), Change.Create(provider)]
                : throw ApiException.Conflict($"the limit of {MaxProviders} identity providers is reached");
        }
    }

    private async Task UpdateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, OidcJson.Wire.IdentityProviderDto);
        // Revoking access must work while the issuer is down, so only a new CA is verified.
        if (request.CaCertificate is not null)
            await VerifyAsync(Updated(manager.State), manager.Time);
        await manager.CommitAndRespondAsync(http, state =>
        {
            var provider = Updated(state);
            return [.. RequireGrantable(http, state, provider), Change.Update(provider)];
        });

        IdentityProvider Updated(StateSnapshot state)
        {
            var old = FindEditable(http, state);
            return request.Version is { } version && version != old.Meta.Version
                ? throw ApiException.OutOfSequence()
                : ProviderMapper.Apply(old, request, manager.Caller.Namespace) with
                {
                    Meta = old.Meta.Touched(manager.Time.GetUtcNow()),
                };
        }
    }

    private Task RemoveAsync(HttpContext http) => context.RequireManager(http).CommitAndRespondAsync(
        http, state => [Change.Delete(FindEditable(http, state))], StatusCodes.Status204NoContent);

    private static async Task VerifyAsync(IdentityProvider provider, TimeProvider time)
    {
        var issuer = new IssuerClient(provider, time);
        var metadata = await issuer.DiscoverAsync();
        if (provider.SignIn)
            issuer.Endpoint(metadata.TokenEndpoint, "token_endpoint");
    }

    private static List<Change> RequireGrantable(HttpContext http, StateSnapshot state, IdentityProvider provider) =>
        RoleBindings.RequireGrantable(Caller.Of(http), state, provider.RoleBindings);

    private static IdentityProvider Find(HttpContext http, StateSnapshot state) =>
        state.All(StoredKinds.IdentityProviders).GetValueOrDefault(http.RouteText("name"))
        ?? throw ApiException.Missing($"identity provider {http.RouteText("name")} not found");

    /// <summary>Any change, such as of the groups claim, can redirect all the roles that the provider grants.</summary>
    private static IdentityProvider FindEditable(HttpContext http, StateSnapshot state)
    {
        var provider = Find(http, state);
        RoleBindings.RequireCallerHas(
            Caller.Of(http), state, provider.RoleBindings, $"identity provider {provider.Name} grants it");
        return provider;
    }
}
