using Orchestrator.NodeAgent.Discovery;

namespace Orchestrator.Executable.Configuration;

/// <summary>Reads the discovery settings. Errors never quote the values, which may contain credentials.</summary>
internal static class DiscoveryOptions
{
    public static DiscoverySettings? Read(OptionSources sources)
    {
        var options = sources.Find("discovery-opts") is { Values.IsEmpty: false } given ? given : null;
        if (sources.Find("discovery") is not { } url)
            return options is null ? null : throw new OptionException("--discovery-opt requires --discovery");
        // An environment variable is split at commas, which also separate the hosts of one URL.
        var settings = OptionValues.Checked(url.Source, () => DiscoverySettings.Parse(string.Join(',', url.Values)));
        return options is null
            ? settings
            : OptionValues.Checked("--discovery-opt", () => settings.WithOptions(options.Values));
    }

    public static string? ReadTokenFile(OptionSources sources)
    {
        if (sources.Find("join-token-file") is not { } setting)
            return null;
        if (setting.Values is not [{ Length: > 0 } path] || path.Any(char.IsControl))
            throw new OptionException($"{setting.Source}: expected the path of one file");
        if (path.Contains("SWMTKN-", StringComparison.Ordinal))
            throw new OptionException($"{setting.Source}: expected the path of a file, not the token itself");
        return sources.Find("discovery") is null
            ? throw new OptionException("--join-token-file requires --discovery, such as nodes://192.0.2.1:2377")
            : Path.GetFullPath(path);
    }
}
