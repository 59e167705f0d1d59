using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

internal static class AccessRoutes
{
    private static readonly RouteParameter User = new("name", "Name of the user.");
    private static readonly RouteParameter Role = new("name", "Name of the role.");
    private static readonly RouteParameter Space = new("name", "Name of the namespace.");

    private static AccessJson Json => AccessJson.Wire;

    public static RouteRow[] Rows { get; } =
    [
        new("GET /swarmnet/v1/whoami", "getIdentity", "Describe the caller and check a permission")
        {
            Parameters =
            [
                new("user", "Describe this user instead of the caller."),
                new("verb", "The verb of a permission to check."), new("kind", "The kind of a permission to check."),
            ],
            Response = RouteBody.Of(Json.IdentityDto), Errors = [400, 404],
        },
        new("GET /swarmnet/v1/users", "listUsers", "List the users") { Response = RouteBody.Of(Json.IReadOnlyListUserDto) },
        new("POST /swarmnet/v1/users", "createUser", "Create a user and a credential")
        {
            Request = RouteBody.Of(Json.UserRequestDto), Response = RouteBody.Of(Json.IssuedCredentialDto), Successes = [201], Errors = [400, 409],
        },
        new("GET /swarmnet/v1/users/{name}", "inspectUser", "Inspect a user")
        {
            Parameters = [User], Response = RouteBody.Of(Json.UserDto), Errors = [404],
        },
        new("DELETE /swarmnet/v1/users/{name}", "removeUser", "Remove a user") { Parameters = [User], Successes = [204], Errors = [404] },
        new("POST /swarmnet/v1/users/{name}/update", "updateUser", "Add or remove roles of a user")
        {
            Parameters = [User], Request = RouteBody.Of(Json.UserUpdateDto), Errors = [400, 404],
        },
        new("POST /swarmnet/v1/users/{name}/credentials", "issueCredential", "Issue a certificate or token")
        {
            Parameters = [User], Request = RouteBody.Of(Json.CredentialRequestDto), Response = RouteBody.Of(Json.IssuedCredentialDto),
            Successes = [201], Errors = [400, 404, 409],
        },
        new("DELETE /swarmnet/v1/users/{name}/credentials/{id}", "revokeCredential", "Revoke a credential")
        {
            Parameters = [User, new("id", "ID of the credential, or `all`.")], Successes = [204], Errors = [404],
        },
        new("GET /swarmnet/v1/roles", "listRoles", "List the roles") { Response = RouteBody.Of(Json.IReadOnlyListRoleDto) },
        new("POST /swarmnet/v1/roles", "createRole", "Create a custom role")
        {
            Request = RouteBody.Of(Json.RoleRequestDto), Successes = [201], Errors = [400, 409],
        },
        new("GET /swarmnet/v1/roles/{name}", "inspectRole", "Inspect a role")
        {
            Parameters = [Role], Response = RouteBody.Of(Json.RoleDto), Errors = [404],
        },
        new("POST /swarmnet/v1/roles/{name}/update", "updateRole", "Add or remove permissions of a custom role")
        {
            Parameters = [Role], Request = RouteBody.Of(Json.RoleRequestDto), Errors = [400, 404],
        },
        new("DELETE /swarmnet/v1/roles/{name}", "removeRole", "Remove a custom role") { Parameters = [Role], Successes = [204], Errors = [400, 404, 409] },
        new("GET /swarmnet/v1/namespaces", "listNamespaces", "List the caller's namespaces with usage and quotas")
        {
            Response = RouteBody.Of(Json.IReadOnlyListNamespaceDto),
        },
        new("POST /swarmnet/v1/namespaces", "createNamespace", "Create a namespace")
        {
            Request = RouteBody.Of(Json.NamespaceDto), Successes = [201], Errors = [400, 409],
        },
        new("POST /swarmnet/v1/namespaces/{name}/update", "updateNamespace", "Change the quota or the queue settings of a namespace")
        {
            Description = "An absent field of `Quota` or `Queue` is unchanged, and -1 removes a limit, a weight or a guarantee.",
            Parameters = [Space], Request = RouteBody.Of(Json.NamespaceDto), Errors = [400, 404, 409],
        },
        new("DELETE /swarmnet/v1/namespaces/{name}", "removeNamespace", "Remove an empty namespace")
        {
            Parameters = [Space], Successes = [204], Errors = [400, 404, 409],
        },
        new("GET /swarmnet/v1/queues", "listQueues", "List the shares and waiting tasks of the caller's namespaces")
        {
            Response = RouteBody.Of(QueueJson.Wire.IReadOnlyListQueueDto),
        },
        new("GET /swarmnet/v1/queues/{name}", "inspectQueue", "Inspect the queue of a namespace")
        {
            Parameters = [Space], Response = RouteBody.Of(QueueJson.Wire.QueueDto), Errors = [404],
        },
        new("GET /swarmnet/v1/access", "inspectAccessSettings", "Inspect the access settings") { Response = RouteBody.Of(Json.AccessSettingsDto) },
        new("POST /swarmnet/v1/access/update", "updateAccessSettings", "Set the API's TLS port and addresses, or the allowed registries")
        {
            Description = "An absent field is unchanged.", Request = RouteBody.Of(Json.AccessSettingsDto), Errors = [400, 409],
        },
        new("POST /swarmnet/v1/access/rotate-ca", "rotateApiCa", "Replace the CA of the API's TLS listener") { Errors = [409] },
        new("GET /swarmnet/v1/audit", "searchAuditLog", "Search the audit logs of all managers")
        {
            Parameters =
            [
                new("since", "Only entries from this Unix time on, in seconds.", "number"),
                new("until", "Only entries up to this Unix time, in seconds.", "number"),
                new("user", "Only entries of this user."),
                new("result", "Only entries with this result."),
                new("search", "Only entries whose action, target, request or address contains this text."),
                new("node", "Search this node instead of the managers."),
                new("limit", "Number of newest entries, 100 by default.", "integer"),
            ],
            Response = RouteBody.Of(Json.AuditResultDto), Errors = [400, 404],
        },
    ];
}
