using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Access;

internal sealed class RoleEndpoints(ApiContext context)
{
    private const string Path = "/swarmnet/v1/roles";
    private const int MaxRoles = 1000;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet(Path, ListAsync).Requires(Verb.Read, "role");
        routes.MapPost(Path, CreateAsync).Requires(Verb.Create, "role");
        routes.MapGet($"{Path}/{{name}}", InspectAsync).Requires(Verb.Read, "role");
        routes.MapPost($"{Path}/{{name}}/update", UpdateAsync).Requires(Verb.Update, "role");
        routes.MapDelete($"{Path}/{{name}}", RemoveAsync).Requires(Verb.Delete, "role");
    }

    private Task ListAsync(HttpContext http)
    {
        var state = context.RequireManager(http).State;
        var roles = BuiltInRoles.Names.Concat(state.All(StoredKinds.Roles).Keys).Select(name => ToDto(state, name));
        return Respond.JsonAsync(http, [.. roles], AccessJson.Wire.IReadOnlyListRoleDto);
    }

    private Task InspectAsync(HttpContext http) => Respond.JsonAsync(
        http, ToDto(context.RequireManager(http).State, http.RouteText("name")), AccessJson.Wire.RoleDto);

    private static RoleDto ToDto(StateSnapshot state, string name) => new()
    {
        Name = name,
        BuiltIn = BuiltInRoles.Names.Contains(name),
        Permissions = RoleBindings.FindRole(state, name) is { } role
            ? [.. role.Permissions.Select(item => item.ToString())]
            : throw ApiException.Missing($"role {name} not found"),
    };

    private async Task CreateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, AccessJson.Wire.RoleRequestDto);
        if (!Namespaces.IsValid(request.Name))
            throw ApiException.Bad($"Name: a role's name has {Namespaces.Rule}");
        var role = new CustomRole { Name = request.Name, Meta = ObjectMeta.New(manager.Time.GetUtcNow()) };
        await manager.CommitAndRespondAsync(http, state =>
        {
            if (RoleBindings.FindRole(state, role.Name) is not null)
                throw ApiException.Conflict($"role {role.Name} already exists");
            if (state.All(StoredKinds.Roles).Count >= MaxRoles)
                throw ApiException.Conflict($"the limit of {MaxRoles} roles is reached");
            return [Change.Create(WithChanges(manager.Caller, state, role, request))];
        }, StatusCodes.Status201Created);
    }

    private async Task UpdateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, AccessJson.Wire.RoleRequestDto);
        if (request.Name.Length > 0 && request.Name != http.RouteText("name"))
            throw ApiException.Bad("Name: a role cannot be renamed");
        await manager.CommitAndRespondAsync(
            http, state => [Change.Update(WithChanges(manager.Caller, state, FindEditable(http, state), request))]);
    }

    private Task RemoveAsync(HttpContext http) => context.RequireManager(http).CommitAndRespondAsync(http, state =>
    {
        var role = FindEditable(http, state);
        RemovalBlockers.RequireNone(state, IndexKey.OnRole(role.Name), $"role {role.Name}");
        return [Change.Delete(role)];
    }, StatusCodes.Status204NoContent);

    private static CustomRole FindEditable(HttpContext http, StateSnapshot state)
    {
        var name = http.RouteText("name");
        var role = state.All(StoredKinds.Roles).GetValueOrDefault(name) ?? throw (BuiltInRoles.Names.Contains(name)
            ? ApiException.Bad($"role {name} is built in: copy it with swarmnet role create NAME --from {name}")
            : ApiException.Missing($"role {name} not found"));
        return Authorize(Caller.Of(http), role);
    }

    /// <summary>A role may be bound in any namespace, so its editor must have its permissions in all of them.</summary>
    private static CustomRole Authorize(Caller caller, CustomRole role)
    {
        RoleBindings.RequireCallerHas(
            caller, new Grant(RoleBindings.Resolve(role), Namespaces.All), $"it is part of the role {role.Name}");
        return role;
    }

    private static CustomRole WithChanges(Caller caller, StateSnapshot state, CustomRole role, RoleRequestDto request)
    {
        var permissions = RoleBindings.Resolve(role).Permissions.ToHashSet();
        foreach (var name in request.From ?? [])
            permissions.UnionWith(RoleBindings.FindRole(state, name ?? "")?.Permissions
                ?? throw ApiException.Bad($"From: role {name} does not exist"));
        permissions.UnionWith((request.Allow ?? []).SelectMany(PermissionRules.Parse));
        permissions.ExceptWith((request.Remove ?? []).SelectMany(PermissionRules.Parse));
        if (permissions.Count == 0)
            throw ApiException.Bad($"role {role.Name} would have no permission: allow one, such as read:service");
        return Authorize(caller, role with
        {
            Permissions = [.. PermissionCatalog.All.Where(permissions.Contains).Select(item => item.ToString())],
        });
    }
}
