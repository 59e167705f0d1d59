using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Access;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.ServiceAccounts;

internal sealed class ServiceAccountEndpoints(ApiContext context)
{
    private const string Path = "/swarmnet/v1/service-accounts";
    private const string Kind = "service-account";
    private const int MaxPerNamespace = 100;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet(Path, ListAsync).Requires(Verb.Read, Kind);
        routes.MapPost(Path, CreateAsync).Requires(Verb.Create, Kind);
        routes.MapDelete($"{Path}/{{name}}", RemoveAsync).Requires(Verb.Delete, Kind);
    }

    private Task ListAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var (state, ns) = (manager.State, manager.Namespace);
        var services = ServicesByAccount(state, ns);
        var accounts = state.AccountsIn(ns).OrderBy(account => account.Name, StringComparer.Ordinal)
            .Select(account => Describe(account, services[account.Name]));
        return Respond.JsonAsync(http, [.. accounts], ServiceAccountJson.Wire.IReadOnlyListServiceAccountDto);
    }

    private async Task CreateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, ServiceAccountJson.Wire.ServiceAccountRequestDto);
        if (!Namespaces.IsValid(request.Name))
            throw ApiException.Bad($"Name: a service account's name has {Namespaces.Rule}");
        var account = new ServiceAccount
        {
            Id = manager.Ids.Next(),
            Meta = ObjectMeta.New(manager.Time.GetUtcNow()),
            Name = request.Name,
            Namespace = manager.Namespace,
            Bindings = RoleBindings.Parse(request.Roles, manager.Caller.Namespace),
        };
        if (account.Bindings.IsEmpty)
            throw ApiException.Bad("Roles: a service account needs at least one role, such as viewer");
        await AccessSetup.EnsureAsync(manager, http.RequestAborted);
        await manager.CommitAsync(state => Creation(manager.Caller, state, account), http.RequestAborted);
        await Respond.JsonAsync(
            http, StatusCodes.Status201Created, Describe(account, []), ServiceAccountJson.Wire.ServiceAccountDto);
    }

    private async Task RemoveAsync(HttpContext http)
    {
        var (manager, name) = (context.RequireManager(http), http.RouteText("name"));
        await manager.CommitAndRespondAsync(http, state =>
        {
            var account = state.AccountsIn(manager.Namespace)
                .FirstOrDefault(stored => stored.Name == name || stored.Id == name)
                ?? throw ApiException.Missing($"service account {name} not found");
            RoleBindings.RequireCallerHas(manager.Caller, state, account.Bindings, $"service account {name} has it");
            return [Change.Delete(account)];
        }, StatusCodes.Status204NoContent);
    }

    private static List<Change> Creation(Caller caller, StateSnapshot state, ServiceAccount account)
    {
        var required = RoleBindings.RequireGrantable(caller, state, account.Bindings);
        var others = state.AccountsIn(account.Namespace).ToArray();
        if (others.Any(other => other.Name == account.Name))
            throw ApiException.Conflict($"service account {account.Name} already exists");
        if (others.Length >= MaxPerNamespace)
            throw ApiException.Conflict($"the limit of {MaxPerNamespace} service accounts per namespace is reached");
        // That service's authors were authorized against the removed account, which may have had fewer permissions.
        if (ServicesByAccount(state, account.Namespace)[account.Name].FirstOrDefault() is { } service)
            throw ApiException.Conflict(
                $"service {service} still uses a removed service account named {account.Name}: choose another name, "
                + $"or first run swarmnet service update --service-account \"\" {service}"
                + Namespaces.Flag(account.Namespace), ErrorCodes.InUse);
        return [Change.Create(account), .. required];
    }

    /// <summary>Includes removed services whose tasks are still stopping.</summary>
    private static ILookup<string, string> ServicesByAccount(StateSnapshot state, string ns) =>
        state.ServicesWithHistory.Select(id => new ServiceId(id))
            .SelectMany(id => state.Service(id) is { } service
                ? TransitiveAccess.SpecsInUse(state, service)
                : state.TasksOf(id).Values.Where(task => !task.Status.State.IsTerminal()).Select(state.SpecOf))
            .Where(spec => spec.Namespace == ns)
            .SelectMany(spec => SpecReferences.Of(spec, ReferenceKind.ServiceAccount), (spec, name) => (spec, name))
            .ToLookup(use => use.name, use => use.spec.Name, StringComparer.Ordinal);

    private static ServiceAccountDto Describe(ServiceAccount account, IEnumerable<string> services) => new()
    {
        Id = account.Id,
        Name = account.Name,
        Namespace = Namespaces.FromStored(account.Namespace),
        Roles = [.. account.Bindings.Select(binding => binding.ToString())],
        Services = [.. services.Distinct().Order(StringComparer.Ordinal)],
        CreatedAt = account.Meta.CreatedAt,
    };
}
