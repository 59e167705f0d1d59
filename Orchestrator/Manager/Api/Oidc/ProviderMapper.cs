using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Oidc;

internal static class ProviderMapper
{
    private const int MaxMappings = 200;
    private const int MaxItems = 20;
    private const int MaxTextLength = 1024;
    private const int MaxCaLength = 64 * 1024;

    /// <summary>Claims that identify a tenant of a shared issuer such as GitHub. A branch name does not, because
    /// any tenant can choose it.</summary>
    private static readonly string[] OwnerClaims =
    [
        "sub", "email", "repository", "repository_id", "repository_owner", "repository_owner_id", "enterprise",
        "project_path", "project_id", "namespace_path", "namespace_id", "organization_slug", "organization_id", "hd",
        "tid",
    ];

    /// <summary>Sets the immutable fields; <see cref="Apply"/> adds the other settings.</summary>
    public static IdentityProvider Create(IdentityProviderDto request, DateTimeOffset now)
    {
        var name = request.Name ?? "";
        if (!Namespaces.IsValid(name))
            throw ApiException.Bad($"Name: the name of an identity provider has {Namespaces.Rule}");
        if (name == "service-account")
            throw ApiException.Bad($"Name: {name} is reserved: it begins the names of service accounts");
        var issuer = Text("Issuer", request.Issuer);
        if (!Uri.TryCreate(issuer, UriKind.Absolute, out var url) || !IssuerClient.IsSecure(url)
            || url is not { UserInfo: "", Query: "", Fragment: "" })
            throw ApiException.Bad("Issuer: expected an https URL without a user, query or fragment");
        if (request is { ClientId: null, Audience: null } or { ClientId: not null, Audience: not null })
            throw ApiException.Bad("exactly one of ClientID (for logins) and Audience (for CI tokens) is required");
        return new IdentityProvider
        {
            Name = name, Meta = ObjectMeta.New(now), Issuer = issuer, SignIn = request.ClientId is not null,
            Audience = Text(request.ClientId is null ? "Audience" : "ClientID", request.ClientId ?? request.Audience),
            UserClaim = "sub", GroupsClaim = "groups",
        };
    }

    /// <param name="ns">the default namespace for roles</param>
    public static IdentityProvider Apply(IdentityProvider provider, IdentityProviderDto request, string ns)
    {
        var old = ToDto(provider);
        if (Differs(request.Name, old.Name) || Differs(request.Issuer, old.Issuer)
            || Differs(request.ClientId, old.ClientId) || Differs(request.Audience, old.Audience))
            throw ApiException.Bad(
                "Name, Issuer, ClientID and Audience cannot change: create another identity provider",
                ErrorCodes.ImmutableField);
        provider = provider with
        {
            ClientSecret = request.ClientSecret is { Length: > 0 } secret
                ? Text("ClientSecret", secret)
                : request.ClientSecret ?? provider.ClientSecret, // empty removes the secret, and null keeps it
            CaCertificate = request.CaCertificate is { } pem ? ReadCertificates(pem) : provider.CaCertificate,
            Scopes = ReadList("Scopes", request.Scopes, MaxItems, scope => Text("Scopes", scope)) ?? provider.Scopes,
            AddsOfflineScope = provider.AddsOfflineScope && request.Scopes is null,
            UserClaim = Text("UserClaim", request.UserClaim ?? provider.UserClaim),
            GroupsClaim = Text("GroupsClaim", request.GroupsClaim ?? provider.GroupsClaim),
            Groups = ReadList("Groups", request.Groups, MaxMappings, group => new GroupMapping
            {
                Group = Text("Groups", group.Group), Bindings = Roles("Groups", group.Roles, ns),
            }) ?? provider.Groups,
            Rules = ReadList("Rules", request.Rules, MaxMappings, rule => ReadRule(rule, ns)) ?? provider.Rules,
        };
        var mapsCiGroups = !provider.SignIn && !provider.Groups.IsEmpty; // without SignIn, it accepts CI tokens
        if (mapsCiGroups && provider.GroupsClaim != "groups" && !OwnerClaims.Contains(provider.GroupsClaim))
            throw ApiException.Bad("GroupsClaim: any user of a shared issuer may be able to choose the value of "
                + $"{provider.GroupsClaim}: use a rule that also names an owner");
        if (!provider.SignIn && (provider.ClientSecret.Length > 0 || !provider.Scopes.IsEmpty))
            throw ApiException.Bad("ClientSecret and Scopes apply only to logins, which need ClientID");
        return provider;

        static bool Differs(string? given, string? stored) => given is not null && given != stored;
    }

    public static IdentityProviderDto ToDto(IdentityProvider provider) => new()
    {
        Name = provider.Name,
        Version = provider.Meta.Version,
        Issuer = provider.Issuer,
        ClientId = provider.SignIn ? provider.Audience : null,
        Audience = provider.SignIn ? null : provider.Audience,
        HasClientSecret = provider.ClientSecret.Length > 0,
        CaCertificate = Wire.OrNull(provider.CaCertificate),
        Scopes = provider.Scopes,
        UserClaim = provider.UserClaim,
        GroupsClaim = provider.GroupsClaim,
        Groups = [.. provider.Groups.Select(ToDto)],
        Rules = [.. provider.Rules.Select(ToDto)],
    };

    private static GroupMappingDto ToDto(GroupMapping mapping) =>
        new() { Group = mapping.Group, Roles = Texts(mapping.Bindings) };

    private static ClaimRuleDto ToDto(ClaimRule rule) => new() { Claims = rule.Claims, Roles = Texts(rule.Bindings) };

    private static string[] Texts(ImmutableArray<RoleBinding> roles) => [.. roles.Select(role => role.ToString())];

    private static ClaimRule ReadRule(ClaimRuleDto rule, string ns)
    {
        if (rule.Claims.Count > MaxItems)
            throw ApiException.Bad($"Rules: a rule has at most {MaxItems} claims");
        foreach (var (claim, value) in rule.Claims)
        {
            Text("Rules: a claim's name", claim);
            var star = Text($"Rules: {claim}", value).IndexOf('*', StringComparison.Ordinal);
            // acme* would also match the owner acme-evil.
            if (star >= 0 && (star != value.Length - 1 || value is not [.., '/' or ':', '*']))
                throw ApiException.Bad($"Rules: {claim}={value}: * is only allowed at the end, after / or :");
        }
        if (!rule.Claims.Any(claim => OwnerClaims.Contains(claim.Key) && NamesOwner(claim.Value)))
            throw ApiException.Bad("Rules: a rule could match tokens of every customer of the issuer. It must name an "
                + "owner, such as repository=acme/shop or repository=acme/*, in one of these claims: "
                + string.Join(", ", OwnerClaims));
        return new ClaimRule
        {
            Claims = StringMap.Empty.AddRange(rule.Claims), Bindings = Roles("Rules", rule.Roles, ns),
        };
    }

    /// <summary>A prefix must contain a whole path segment: <c>repo:acme/*</c>, but not <c>repo:*</c>.</summary>
    private static bool NamesOwner(string value) => !value.EndsWith('*')
        || value.Split('/').SkipLast(1).Any(segment => segment is [.., not ':']);

    private static ImmutableArray<RoleBinding> Roles(string field, IReadOnlyList<string> roles, string ns) =>
        roles.Count > 0 ? RoleBindings.Parse(roles, ns) : throw ApiException.Bad($"{field}: a role is missing");

    private static ImmutableArray<TResult>? ReadList<T, TResult>(
        string field, IReadOnlyList<T>? items, int limit, Func<T, TResult> read)
    {
        if (items is null)
            return null;
        if (items.Count > limit || items.Any(item => item is null))
            throw ApiException.Bad($"{field}: at most {limit} entries are allowed, and none may be null");
        return [.. items.Select(read)];
    }

    private static string Text(string field, string? text) =>
        text is { Length: > 0 and <= MaxTextLength } && !text.Any(char.IsControl) && text == text.Trim()
            ? text
            : throw ApiException.Bad(
                $"{field}: expected 1 to {MaxTextLength} characters, without control characters or surrounding spaces");

    private static string ReadCertificates(string pem) => pem.Length switch
    {
        0 => "",
        <= MaxCaLength when PemCertificates.Extract(pem) is { } certificates => certificates,
        _ => throw ApiException.Bad(
            $"CaCertificate: expected up to {MaxCaLength >> 10} KiB of certificates in PEM format"),
    };
}
