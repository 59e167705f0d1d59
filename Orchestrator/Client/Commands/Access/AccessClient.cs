using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Access;

internal static class AccessClient
{
    private const string Users = "swarmnet/v1/users";
    private const string Roles = "swarmnet/v1/roles";
    private const string Namespaces = "swarmnet/v1/namespaces";
    private const string Settings = "/swarmnet/v1/access";

    public static ArgumentKind UserKind { get; } = new("user", async (api, ct) =>
        (await api.ListUsersAsync(ct)).Select(user => user.Name));

    public static ArgumentKind RoleKind { get; } = new("role", async (api, ct) =>
        (await api.ListRolesAsync(ct)).Select(role => role.Name));

    public static ArgumentKind NamespaceKind { get; } = new("namespace", async (api, ct) =>
        (await api.ListNamespacesAsync(ct)).Select(ns => ns.Name));

    public static Task<IdentityDto> GetIdentityAsync(
        this ApiClient api, string? user, string? verb, string? kind, CancellationToken ct) => api.GetAsync(
        ApiQuery.With("/swarmnet/v1/whoami", ("user", user), ("verb", verb), ("kind", kind)),
        () => AccessJson.Wire.IdentityDto, ct);

    public static Task<IReadOnlyList<UserDto>> ListUsersAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync($"/{Users}", () => AccessJson.Wire.IReadOnlyListUserDto, ct);

    public static Task<ApiDocument<UserDto>> InspectUserAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.GetDocumentAsync(ApiQuery.Path(Users, name), () => AccessJson.Wire.UserDto, ct);

    public static Task<IssuedCredentialDto> CreateUserAsync(
        this ApiClient api, UserRequestDto user, CancellationToken ct) => api.PostAsync(
        $"/{Users}", ApiBody.Of(user, AccessJson.Wire.UserRequestDto), AccessJson.Wire.IssuedCredentialDto, ct);

    public static Task<IssuedCredentialDto> IssueCredentialAsync(
        this ApiClient api, string user, CredentialRequestDto request, CancellationToken ct) => api.PostAsync(
        ApiQuery.Path(Users, user, "/credentials"), ApiBody.Of(request, AccessJson.Wire.CredentialRequestDto),
        AccessJson.Wire.IssuedCredentialDto, ct);

    public static Task RevokeCredentialAsync(this ApiClient api, string user, string id, CancellationToken ct) =>
        api.DeleteAsync(ApiQuery.Path(Users, user, $"/credentials/{Uri.EscapeDataString(id)}"), ct);

    public static Task UpdateUserAsync(this ApiClient api, string name, UserUpdateDto update, CancellationToken ct) =>
        api.PostAsync(ApiQuery.Path(Users, name, "/update"), ApiBody.Of(update, AccessJson.Wire.UserUpdateDto), ct);

    public static Task RemoveUserAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.DeleteAsync(ApiQuery.Path(Users, name), ct);

    public static Task<IReadOnlyList<RoleDto>> ListRolesAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync($"/{Roles}", () => AccessJson.Wire.IReadOnlyListRoleDto, ct);

    public static Task<ApiDocument<RoleDto>> InspectRoleAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.GetDocumentAsync(ApiQuery.Path(Roles, name), () => AccessJson.Wire.RoleDto, ct);

    public static Task CreateRoleAsync(this ApiClient api, RoleRequestDto role, CancellationToken ct) =>
        api.PostAsync($"/{Roles}", ApiBody.Of(role, AccessJson.Wire.RoleRequestDto), ct);

    public static Task UpdateRoleAsync(this ApiClient api, RoleRequestDto role, CancellationToken ct) =>
        api.PostAsync(ApiQuery.Path(Roles, role.Name, "/update"), ApiBody.Of(role, AccessJson.Wire.RoleRequestDto), ct);

    public static Task RemoveRoleAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.DeleteAsync(ApiQuery.Path(Roles, name), ct);

    public static Task<IReadOnlyList<NamespaceDto>> ListNamespacesAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync($"/{Namespaces}", () => AccessJson.Wire.IReadOnlyListNamespaceDto, ct);

    public static Task CreateNamespaceAsync(this ApiClient api, NamespaceDto ns, CancellationToken ct) =>
        api.PostAsync($"/{Namespaces}", ApiBody.Of(ns, AccessJson.Wire.NamespaceDto), ct);

    public static Task UpdateNamespaceAsync(this ApiClient api, NamespaceDto ns, CancellationToken ct) =>
        api.PostAsync(
            ApiQuery.Path(Namespaces, ns.Name, "/update"), ApiBody.Of(ns, AccessJson.Wire.NamespaceDto), ct);

    public static Task RemoveNamespaceAsync(this ApiClient api, string name, CancellationToken ct) =>
        api.DeleteAsync(ApiQuery.Path(Namespaces, name), ct);

    public static Task<ApiDocument<AccessSettingsDto>> InspectAccessAsync(this ApiClient api, CancellationToken ct) =>
        api.GetDocumentAsync(Settings, () => AccessJson.Wire.AccessSettingsDto, ct);

    public static Task UpdateAccessAsync(this ApiClient api, AccessSettingsDto settings, CancellationToken ct) =>
        api.PostAsync($"{Settings}/update", ApiBody.Of(settings, AccessJson.Wire.AccessSettingsDto), ct);

    public static Task RotateApiCaAsync(this ApiClient api, CancellationToken ct) =>
        api.PostAsync($"{Settings}/rotate-ca", body: null, ct);

    public static Task<AuditResultDto> SearchAuditAsync(
        this ApiClient api, (string Name, string? Value)[] filters, CancellationToken ct) =>
        api.GetAsync(ApiQuery.With("/swarmnet/v1/audit", filters), () => AccessJson.Wire.AuditResultDto, ct);
}
