using System.Text.RegularExpressions;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>
/// Lets a health check reach its own task by the service's name. In DNS that name leads only to healthy tasks, so the
/// first task would never pass, and a broken update would pass by calling the old task. Pure.
/// </summary>
internal static partial class HealthCheckHosts
{
    /// <summary>Adds a line to the hosts file for each of the service's names that the check connects to.</summary>
    public static ContainerSpec AddTo(ContainerSpec container, string service, IEnumerable<AssignedNetwork> networks)
    {
        if (container.Health is not { Test: [_, _, ..] test })
            return container;
        var command = Variable().Replace(string.Join(' ', test), match => ValueOf(container, match.Groups[1].Value));
        var called = Host().Matches(command.Replace("\"", "").Replace("'", "")).Select(match => match.Groups[1].Value)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        called.ExceptWith(container.Hosts.SelectMany(line => line.Split(' ')).Append(container.Hostname));
        var hosts = container.Hosts;
        foreach (var joined in networks.Where(joined => joined.Address.Length > 0 && !joined.Network.Ingress))
            foreach (var name in joined.Aliases.Prepend(service))
                if (called.Remove(name))
                    hosts = hosts.Add($"{joined.Address} {name}");
        return container with { Hosts = hosts };
    }

    private static string ValueOf(ContainerSpec container, string name) => container.Env
        .LastOrDefault(entry => entry.StartsWith($"{name}=", StringComparison.Ordinal))?.Split('=', 2)[1] ?? "";

    [GeneratedRegex(@"\$\{?(\w+)\}?")]
    private static partial Regex Variable();

    /// <summary>
    /// A word in a URL, after a host option or a network tool, or before a port. Elsewhere the service's name is
    /// usually a program or a user, as in <c>pg_isready -U postgres</c>.
    /// </summary>
    [GeneratedRegex("""
        (?:://|@|/dev/tcp/|\s-[hHS]\s?|host(?:name)?[=\s]
            |\b(?:curl|wget|ping|nc)(?>(?:\s+(?!-h)[-\d/]\S*)*)\s+(?!-))
            (?<1>(?>[\w.-]+))(?!://)
        |(?<![\w.-])(?<1>(?>[\w.-]+))(?=:\d)
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Host();
}
