using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.DryRuns;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Access;

internal sealed class UserEndpoints(ApiContext context)
{
    private const string Path = "/swarmnet/v1/users";
    private const int MaxUsers = 10_000;
    private const int MaxCredentials = 100;
    private const int MaxNameLength = 64;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet(Path, ListAsync).Requires(Verb.Read, "user");
        routes.MapPost(Path, CreateAsync).Requires(Verb.Create, "user").AllowsDryRun();
        routes.MapGet($"{Path}/{{name}}", InspectAsync).Requires(Verb.Read, "user");
        routes.MapDelete($"{Path}/{{name}}", RemoveAsync).Requires(Verb.Delete, "user").AllowsDryRun();
        routes.MapPost($"{Path}/{{name}}/update", UpdateAsync).Requires(Verb.Update, "user").AllowsDryRun();
        routes.MapPost($"{Path}/{{name}}/credentials", IssueAsync).Requires(Verb.Update, "user").AllowsDryRun();
        routes.MapDelete($"{Path}/{{name}}/credentials/{{id}}", RevokeAsync).Requires(Verb.Update, "user")
            .AllowsDryRun();
    }

    /// <summary>By name only: a mistyped name must not match the beginning of another user's id.</summary>
    public static User Find(StateSnapshot state, string name) =>
        state.Named(StoredKinds.Users, name) ?? throw ApiException.Missing($"user {name} not found");

    private Task ListAsync(HttpContext http)
    {
        var users = context.RequireManager(http).State.All(StoredKinds.Users).Values;
        IReadOnlyList<UserDto> list = [.. users.OrderBy(user => user.Name, StringComparer.Ordinal).Select(ToDto)];
        return Respond.JsonAsync(http, list, AccessJson.Wire.IReadOnlyListUserDto);
    }

    private Task InspectAsync(HttpContext http) => Respond.JsonAsync(
        http, ToDto(Find(context.RequireManager(http).State, http.RouteText("name"))), AccessJson.Wire.UserDto);

    private async Task CreateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, AccessJson.Wire.UserRequestDto);
        RequireName(request.Name);
        var user = new User
        {
            Id = manager.Ids.Next(),
            Meta = ObjectMeta.New(manager.Time.GetUtcNow()),
            Name = request.Name,
            Bindings = RoleBindings.Parse(request.Roles, manager.Caller.Namespace),
        };
        if (user.Bindings.IsEmpty)
            throw ApiException.Bad($"Roles: a user needs a role, such as {string.Join(", ", BuiltInRoles.Names)}");
        await IssueAsync(http, manager, request.Credential ?? new(), (state, required) =>
        {
            if (state.Named(StoredKinds.Users, user.Name) is not null)
                throw ApiException.Conflict($"user {user.Name} already exists");
            if (state.All(StoredKinds.Users).Count >= MaxUsers)
                throw ApiException.Conflict($"the limit of {MaxUsers} users is reached");
            required.AddRange(RoleBindings.RequireGrantable(manager.Caller, state, user.Bindings));
            return user;
        });
    }

    private async Task IssueAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, AccessJson.Wire.CredentialRequestDto);
        await IssueAsync(http, manager, request, (state, _) => FindEditable(http, state));
    }

    /// <param name="owner">returns the new or stored user, and adds the transaction's preconditions</param>
    private async Task IssueAsync(
        HttpContext http, ManagerContext manager, CredentialRequestDto request,
        Func<StateSnapshot, List<Change>, User> owner)
    {
        await AccessSetup.EnsureAsync(manager, http.RequestAborted);
        var issued = new IssuedCredentialDto();
        await manager.CommitAsync(state =>
        {
            var (settings, now) = (state.Access!, manager.Time.GetUtcNow());
            List<Change> changes = [Change.Precondition(settings)];
            var user = owner(state, changes);
            var hasRole =
                user.Bindings.Any(item => item.Namespace == request.Namespace || item.Namespace == Namespaces.All);
            if (request.Namespace.Length > 0 && !(Namespaces.IsValid(request.Namespace) && hasRole))
                throw ApiException.Bad($"Namespace: user {user.Name} has no role in namespace {request.Namespace}");
            var unexpired = user.Credentials.RemoveAll(item => item.ExpiresAt <= now);
            if (unexpired.Length >= MaxCredentials)
                throw ApiException.Conflict($"user {user.Name} already has {MaxCredentials} credentials: revoke some");
            var credential = UserCredentials.Issue(request, user.Name, settings, manager.Ids, now, issued);
            (issued.Id, issued.ExpiresAt, issued.User) = (credential.Id, credential.ExpiresAt, user.Name);
            (issued.CaCertificate, issued.Hosts) = (settings.CaCertificate, AccessSetup.HostsOf(state, context));
            issued.Roles = ToDto(user).Roles;
            user = user with { Credentials = unexpired.Add(credential), Meta = user.Meta.Touched(now) };
            return [.. changes, user.Meta.Version == 0 ? Change.Create(user) : Change.Update(user)];
        }, http.RequestAborted);
        issued.Context = ContextArchive.Write(issued);
        if (context.HasOpenPort)
            issued.Warning = "this manager also serves the API on a loopback port without authentication, which a "
                + "user's registry can make the engine call: remove --host tcp://127.0.0.1";
        else if (context.TlsPort is null)
            issued.Warning = "this manager does not serve the API over TLS: "
                + (context.TlsError ?? $"run swarmnet access update --tls-port {Defaults.ApiPort}");
        await Respond.JsonAsync(http, StatusCodes.Status201Created, issued, AccessJson.Wire.IssuedCredentialDto);
    }

    private async Task UpdateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, AccessJson.Wire.UserUpdateDto);
        var added = RoleBindings.Parse(request.AddRoles, manager.Caller.Namespace);
        var removed = RoleBindings.Parse(request.RemoveRoles, manager.Caller.Namespace);
        await manager.CommitAndRespondAsync(http, state =>
        {
            var user = FindEditable(http, state);
            if (removed.Except(user.Bindings).FirstOrDefault() is { } unknown)
                throw ApiException.Bad($"user {user.Name} does not have the role {unknown}; the user's roles are "
                    + (user.Bindings.IsEmpty ? "none" : string.Join(", ", user.Bindings)));
            user = user with
            {
                Bindings = [.. user.Bindings.Except(removed).Union(added)],
                Meta = user.Meta.Touched(manager.Time.GetUtcNow()),
            };
            return user.Bindings.Length <= RoleBindings.MaxCount
                ? [.. RoleBindings.RequireGrantable(manager.Caller, state, added), Change.Update(user)]
                : throw RoleBindings.TooMany();
        });
    }

    /// <summary>The id <c>all</c> revokes every credential of the user.</summary>
    private Task RevokeAsync(HttpContext http) => context.RequireManager(http).CommitAndRespondAsync(http, state =>
    {
        var id = http.RouteText("id");
        var user = FindEditable(http, state);
        var kept = user.Credentials.RemoveAll(item => id == "all" || item.Id == id);
        return id == "all" || kept.Length < user.Credentials.Length
            ? [Change.Update(user with { Credentials = kept })]
            : throw ApiException.Missing(
                $"user {user.Name} has no credential {id}: see swarmnet user inspect {user.Name}");
    }, StatusCodes.Status204NoContent);

    private Task RemoveAsync(HttpContext http) => context.RequireManager(http).CommitAndRespondAsync(
        http, state => [Change.Delete(FindEditable(http, state))], StatusCodes.Status204NoContent);

    /// <summary>Finds the route's user, who must not have more permissions than the caller.</summary>
    private static User FindEditable(HttpContext http, StateSnapshot state)
    {
        var user = Find(state, http.RouteText("name"));
        RoleBindings.RequireCallerHas(Caller.Of(http), state, user.Bindings, $"user {user.Name} has it");
        return user;
    }

    /// <summary>Other callers' names contain a space or a colon, so no user can pose as one in the audit log.</summary>
    private static void RequireName(string name)
    {
        if (name.Length is 0 or > MaxNameLength || !char.IsAsciiLetterOrDigit(name[0])
            || !name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' or '@' or '+'))
            throw ApiException.Bad($"Name: a user's name has 1 to {MaxNameLength} letters, digits and . _ - @ +, and "
                + "begins with a letter or digit");
        if (name.Equals(Caller.Anonymous.Name, StringComparison.OrdinalIgnoreCase))
            throw ApiException.Bad($"Name: {name} is reserved for requests without a credential");
    }

    private static UserDto ToDto(User user) => new()
    {
        Id = user.Id,
        Name = user.Name,
        CreatedAt = user.Meta.CreatedAt,
        Roles = [.. user.Bindings.Select(binding => binding.ToString())],
        Credentials =
        [
            .. user.Credentials.Select(credential => new UserCredentialDto
            {
                Id = credential.Id,
                Kind = credential.Kind == CredentialKind.Token ? CredentialKinds.Token : CredentialKinds.Certificate,
                Namespace = Wire.OrNull(credential.Namespace),
                CreatedAt = credential.CreatedAt,
                ExpiresAt = credential.ExpiresAt,
            }),
        ],
    };
}
