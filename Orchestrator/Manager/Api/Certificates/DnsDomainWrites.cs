using System.Net;
using Orchestrator.Control.Certificates;
using Orchestrator.Control.Safety;
using Orchestrator.Core.Access;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Certificates;

/// <summary>Validates changes to the domains that use ACME's DNS-01 challenge, and to their secrets. Pure.</summary>
internal static class DnsDomainWrites
{
    private const int MaxItems = 100;
    private const int MaxProviderLength = 40;
    private const int DnsPort = 53;

    public static bool IsRequested(AcmeSettingsDto request) =>
        request is { DnsAdd.Count: > 0 } or { DnsRemove.Count: > 0 };

    public static DnsDomainDto ToDto(StateSnapshot state, DnsDomain domain) => new()
    {
        Domain = domain.Name,
        Provider = domain.Provider,
        Secret = state.AllNamespaces.Secrets.GetValueOrDefault(domain.Secret.Value) is { } secret
            ? $"{Namespaces.FromStored(secret.Namespace)}/{secret.Name}"
            : "",
        Namespaces = [.. domain.AllowedNamespaces.Select(Namespaces.FromStored)],
        Resolvers = domain.Resolvers,
    };

    /// <exception cref="ApiException">a value is invalid, or a service would lose its certificate</exception>
    public static AcmeSettings Apply(StateSnapshot state, AcmeSettings settings, AcmeSettingsDto request, Caller caller)
    {
        RequireAdministrator(caller, "change the domains that use DNS-01");
        var domains = settings.DnsDomains.ToDictionary(domain => domain.Name, StringComparer.Ordinal);
        foreach (var name in Items(request.DnsRemove).Select(ReadName).Distinct())
            if (!domains.Remove(name))
                throw ApiException.Missing($"DNS domain {name} not found: see 'swarmnet certificate settings'");
        foreach (var domain in Items(request.DnsAdd).Select(dto => FromDto(state.AllNamespaces, dto, caller.Namespace)))
            domains[domain.Name] = domain;
        if (domains.Count > MaxItems)
            throw ApiException.Bad($"at most {MaxItems} domains can use DNS-01");
        var sorted = domains.Values.OrderBy(domain => domain.Name, StringComparer.Ordinal);
        var next = settings with { DnsDomains = [.. sorted] };
        RequireNoLostCertificate(state, next);
        return next;
    }

    private static void RequireNoLostCertificate(StateSnapshot state, AcmeSettings next)
    {
        if (CertificateSources.RejectedBy(state, next).FirstOrDefault() is not ({ } service, var host))
            return;
        var remedy = next.DnsDomainOf(host) is { } owner
            ? $"add namespace={Namespaces.FromStored(service.Namespace)} to the domain {owner.Name}"
            : "give the service a --domain-certificate";
        throw ApiException.Conflict(
            $"service {service.UniqueName} would lose its certificate for {host}: {remedy}, or remove the route first",
            ErrorCodes.InUse);
    }

    /// <summary>Moves the domains that use a secret to its next version, which also retries failed orders.</summary>
    /// <exception cref="ApiException">the caller is not an administrator, or the data is invalid</exception>
    public static Change[] Rotate(
        StateSnapshot state, SecretOrConfig current, SecretOrConfig next, Caller caller, DateTimeOffset now)
    {
        DnsDomain[] users = [.. new InUse(state).DnsDomainsOf(current)];
        if (users.Length == 0)
            return [];
        RequireAdministrator(caller, $"change secret {current.Name}, which has the credentials of a DNS provider");
        RequireUsable((Secret)next);
        var settings = CertificateSources.SettingsOf(state);
        var domains = settings.DnsDomains
            .Select(domain => users.Contains(domain) ? domain with { Secret = next.Id } : domain);
        return [Change.Update(settings with { DnsDomains = [.. domains], Meta = settings.Meta.Touched(now) })];
    }

    /// <summary>A provider's variables can make lego run programs and read files as root on a manager.</summary>
    private static void RequireAdministrator(Caller caller, string action)
    {
        if (caller.FirstMissingPermission(new Grant(AccessRole.Admin, Namespaces.All)) is not null)
            throw ApiException.Forbidden($"only an administrator of the cluster can {action}");
    }

    private static void RequireUsable(Secret secret)
    {
        if (new DnsCredentials(secret).Problem is { } problem)
            throw ApiException.Bad($"secret {secret.Name} is not usable for a DNS provider: {problem}");
    }

    private static DnsDomain FromDto(StateSnapshot state, DnsDomainDto domain, string ns)
    {
        if (domain.Provider.Length is 0 or > MaxProviderLength
            || !domain.Provider.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-'))
            throw ApiException.Bad("invalid DNS provider: use a code that 'lego dnshelp' lists, such as rfc2136");
        return new DnsDomain
        {
            Name = ReadName(domain.Domain),
            Provider = domain.Provider,
            Secret = ReadSecret(state, domain.Secret, ns),
            AllowedNamespaces =
                [.. Items(domain.Namespaces).DefaultIfEmpty(ns).Distinct().Select(name => ReadNamespace(state, name))],
            Resolvers = [.. Items(domain.Resolvers).Select(ReadResolver)],
        };
    }

    private static string ReadName(string text) => DomainName.Parse(text) is { } name && !DomainName.IsWildcard(name)
        ? name
        : throw ApiException.Bad(
            $"invalid DNS domain \"{text}\": use a name such as example.com, which includes its wildcards");

    private static FileId ReadSecret(StateSnapshot state, string name, string ns)
    {
        // The error does not repeat the name, because the user may have passed the credential itself.
        if (name.Contains('=', StringComparison.Ordinal))
            throw ApiException.Bad("a DNS domain takes the name of a secret, not the provider's variables");
        if (name.Split('/') is [var owner, var rest])
            (ns, name) = (owner, rest);
        var stored = ReadNamespace(state, ns);
        var secret = state.In(stored).SecretNamed(name) ?? throw ApiException.Missing(
            $"secret {name} not found: create it with 'swarmnet secret create --namespace {ns} {name} FILE'");
        RequireUsable(secret);
        return secret.Id;
    }

    private static string ReadNamespace(StateSnapshot state, string name) =>
        name is Namespaces.All or Namespaces.Default || state.All(StoredKinds.Namespaces).ContainsKey(name)
            ? Namespaces.ToStored(name)
            : throw ApiException.Missing($"namespace {name} not found");

    private static string ReadResolver(string text) => IPEndPoint.TryParse(text, out var server)
        ? new IPEndPoint(server.Address, server.Port == 0 ? DnsPort : server.Port).ToString()
        : throw ApiException.Bad($"invalid resolver \"{text}\": use IP or IP:PORT");

    private static IReadOnlyList<T> Items<T>(IReadOnlyList<T>? items) =>
        items is not null && (items.Count > MaxItems || items.Any(item => item is null))
            ? throw ApiException.Bad($"a list of the DNS settings has at most {MaxItems} entries, and none may be null")
            : items ?? [];
}
