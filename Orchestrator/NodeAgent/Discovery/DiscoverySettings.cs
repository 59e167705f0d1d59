using System.Net;
using System.Text.RegularExpressions;

namespace Orchestrator.NodeAgent.Discovery;

/// <summary>The validated values of <c>--discovery</c> and <c>--discovery-opt</c>.</summary>
public sealed partial record DiscoverySettings
{
    private const int MaxEndpoints = 8;
    private const string DefaultPrefix = "swarmnet";

    /// <summary>Consul's minimum.</summary>
    private static readonly TimeSpan MinTtl = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan MaxTtl = TimeSpan.FromHours(1);
    private static readonly ImmutableArray<string> StoreOptions = ["ttl", "tls", "ca-file", "cert-file", "key-file"];

    /// <summary>Holds no credentials, so it may be logged.</summary>
    public required string Url { get; init; }

    /// <summary>A built-in backend, or the name of a plugin.</summary>
    public required string Scheme { get; init; }

    /// <summary><c>host:port</c> of the managers, of the store's servers, or the DNS name.</summary>
    public ImmutableArray<string> Addresses { get; init; } = [];

    /// <summary>The file's path, the prefix in a store, or the name of SRV records.</summary>
    public string Location { get; init; } = "";

    /// <summary>The lifetime of a registration that is not renewed.</summary>
    public TimeSpan Ttl { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>All options except <c>ttl</c>.</summary>
    public ImmutableSortedDictionary<string, string> Options { get; init; } = StringMap.Empty;

    public bool UsesTls => Option("tls") == "true" || Option("ca-file") is not null || Option("cert-file") is not null;

    public string? Option(string name) => Options.GetValueOrDefault(name);

    /// <exception cref="FormatException">the message never quotes a value that may be a credential</exception>
    public static DiscoverySettings Parse(string url)
    {
        if (url.Contains('@', StringComparison.Ordinal) && !url.StartsWith("file://", StringComparison.Ordinal))
            throw new FormatException(
                "the URL must not contain credentials: put them in a file, and name it with --discovery-opt");
        var parts = url.Split("://");
        if (parts.Length > 2)
            throw new FormatException("expected one URL; list several servers as in etcd://HOST1,HOST2");
        if (parts is not [var scheme, { Length: > 0 } rest] || !SchemePattern().IsMatch(scheme)
            || url.Any(char.IsControl))
            throw new FormatException("expected a URL with the scheme nodes, file, dns, dns+srv, etcd or consul, or "
                + "the name of a plugin, such as nodes://192.0.2.[1:3]:2377");
        var settings = new DiscoverySettings { Url = url, Scheme = scheme };
        return scheme switch
        {
            "nodes" => settings with { Addresses = ParseList(rest, Defaults.ClusterPort) },
            "file" => rest.StartsWith('/')
                ? settings with { Location = rest }
                : throw new FormatException("expected an absolute path, such as file:///etc/swarmnet/managers"),
            "dns" => AddressList.Normalize(rest, Defaults.ClusterPort) is { } name && !IPEndPoint.TryParse(name, out _)
                ? settings with { Addresses = [name] }
                : throw new FormatException("expected one DNS name, such as dns://managers.example.com:2377"),
            "dns+srv" => AddressList.IsName(rest)
                ? settings with { Location = rest }
                : throw new FormatException(
                    "expected one DNS name without a port, such as dns+srv://_swarmnet._tcp.example.com"),
            "etcd" => settings.WithStore(rest, defaultPort: 2379),
            "consul" => settings.WithStore(rest, defaultPort: 8500),
            _ => settings,
        };
    }

    /// <param name="options"><c>NAME=VALUE</c></param>
    /// <inheritdoc cref="Parse" path="/exception"/>
    public DiscoverySettings WithOptions(IEnumerable<string> options)
    {
        var values = StringMap.Empty;
        foreach (var option in options)
        {
            if (option.Split('=', 2) is not [{ Length: > 0 } name, { Length: > 0 } value])
                throw new FormatException("expected NAME=VALUE");
            if (AllowedOptions() is { } allowed && !allowed.Contains(name))
                throw new FormatException($"{Scheme}:// has no option '{name}'"
                    + (allowed.IsEmpty ? "" : $"; its options are {string.Join(", ", allowed)}"));
            if (values.ContainsKey(name))
                throw new FormatException($"'{name}' is set twice");
            values = values.Add(name, value);
        }
        var settings = this with
        {
            Options = values.Remove("ttl"), Ttl = values.TryGetValue("ttl", out var ttl) ? ParseTtl(ttl) : Ttl,
        };
        if (AllowedOptions() is not null)
            settings.CheckOptions();
        return settings;
    }

    /// <summary>Null for a plugin, whose manifest lists its settings.</summary>
    private ImmutableArray<string>? AllowedOptions() => Scheme switch
    {
        "nodes" or "file" => ImmutableArray<string>.Empty,
        "dns" or "dns+srv" => ImmutableArray.Create("server"),
        "etcd" => StoreOptions.Add("username").Add("password-file"),
        "consul" => StoreOptions.Add("token-file"),
        _ => null,
    };

    private void CheckOptions()
    {
        RequireTogether("cert-file", "key-file");
        RequireTogether("username", "password-file");
        if (Option("tls") is not (null or "true" or "false"))
            throw new FormatException("tls must be true or false");
        if (Option("tls") == "false" && UsesTls)
            throw new FormatException("tls=false conflicts with ca-file and cert-file");
        if (Option("server") is { } server && !IPEndPoint.TryParse(AddressList.Normalize(server, 53) ?? "", out _))
            throw new FormatException("server must be IP or IP:PORT");
        foreach (var (name, value) in Options)
            if (name.EndsWith("-file", StringComparison.Ordinal) && !value.StartsWith('/'))
                throw new FormatException($"{name} must be the absolute path of a file");
    }

    private void RequireTogether(string first, string second)
    {
        if (Options.ContainsKey(first) != Options.ContainsKey(second))
            throw new FormatException($"{first} and {second} must be set together");
    }

    private DiscoverySettings WithStore(string rest, int defaultPort)
    {
        var parts = rest.Split('/', 2);
        var prefix = parts is [_, var path] && path.Trim('/') is { Length: > 0 } given ? given : DefaultPrefix;
        if (!PrefixPattern().IsMatch(prefix))
            throw new FormatException("the key prefix may contain only letters, digits, '-', '_', '.' and '/'");
        if (parts[0].Contains('?', StringComparison.Ordinal))
            throw new FormatException("the URL must not have a query: use --discovery-opt");
        var endpoints = ParseList(parts[0], defaultPort);
        return endpoints.Length <= MaxEndpoints
            ? this with { Addresses = endpoints, Location = prefix }
            : throw new FormatException($"a store has at most {MaxEndpoints} endpoints");
    }

    private static ImmutableArray<string> ParseList(string text, int defaultPort)
    {
        var addresses = new List<string>();
        foreach (var entry in text.Split(',', StringSplitOptions.TrimEntries))
        {
            try
            {
                addresses.AddRange(AddressList.Expand(entry, defaultPort));
            }
            catch (FormatException e)
            {
                throw new FormatException($"'{entry}': {e.Message}", e);
            }
            if (addresses.Count > AddressList.MaxAddresses)
                throw AddressList.TooMany();
        }
        return [.. addresses.Distinct(StringComparer.Ordinal)];
    }

    private static TimeSpan ParseTtl(string text)
    {
        var ttl = TimeSpan.FromSeconds(DurationSyntax.ParseNanoseconds(text) / 1_000_000_000);
        return ttl >= MinTtl && ttl <= MaxTtl ? ttl : throw new FormatException("ttl must be from 10s to 1h");
    }

    [GeneratedRegex(@"^([a-z0-9][a-z0-9._-]{0,62}|dns\+srv)\z")]
    private static partial Regex SchemePattern();

    [GeneratedRegex(@"^[A-Za-z0-9_-][A-Za-z0-9._-]*(/[A-Za-z0-9_-][A-Za-z0-9._-]*)*\z")]
    private static partial Regex PrefixPattern();
}
