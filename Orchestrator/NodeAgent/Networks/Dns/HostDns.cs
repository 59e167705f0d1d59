using System.Text.Json;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>The DNS settings that a task inherits unless its service has its own.</summary>
internal static class HostDns
{
    /// <summary>The engine's API does not report its DNS settings, so its configuration file is read.</summary>
    /// <param name="resolvers">path of the host's resolv.conf</param>
    internal static string EnginePath(string resolvers) =>
        Path.Combine(Path.GetDirectoryName(resolvers)!, "docker", "daemon.json");

    internal static DnsConfig Load(NodeNetworkSettings settings) => Override(
        Load(settings.Resolvers, ReadResolver),
        settings.Plugin.Length > 0 ? Load(EnginePath(settings.Resolvers), ReadEngine) : null);

    /// <summary>As in Docker, each list that is set replaces the inherited one.</summary>
    internal static DnsConfig Override(DnsConfig inherited, DnsConfig? own) => own is null ? inherited : new()
    {
        Nameservers = own.Nameservers.IsEmpty ? inherited.Nameservers : own.Nameservers,
        Search = own.Search.IsEmpty ? inherited.Search : own.Search,
        Options = own.Options.IsEmpty ? inherited.Options : own.Options,
    };

    internal static DnsConfig ReadResolver(Stream file)
    {
        using var reader = new StreamReader(file);
        var dns = new DnsConfig();
        while (reader.ReadLine() is { } line)
            dns = line.Split('#', ';')[0].Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries) switch
            {
                ["nameserver", var server, ..] => dns with { Nameservers = dns.Nameservers.Add(server) },
                ["search" or "domain", .. var domains] => dns with { Search = [.. domains] },
                ["options", .. var options] => dns with { Options = [.. dns.Options, .. options] },
                _ => dns,
            };
        return dns;
    }

    internal static DnsConfig ReadEngine(Stream file)
    {
        try
        {
            using var document = JsonDocument.Parse(file);
            return new DnsConfig { Nameservers = List("dns"), Search = List("dns-search"), Options = List("dns-opts") };

            ImmutableArray<string> List(string name) =>
                document.RootElement.TryGetProperty(name, out var list) && list.ValueKind == JsonValueKind.Array
                    ? [.. list.EnumerateArray().Select(item => item.ToString())]
                    : [];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new FormatException(e.Message, e);
        }
    }

    internal static DnsConfig Load(string path, Func<Stream, DnsConfig> read)
    {
        if (!File.Exists(path))
            return new DnsConfig();
        try
        {
            using var file = File.OpenRead(path);
            return read(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            return new DnsConfig(); // the process that serves DNS reads the same files, and logs the error
        }
    }
}
