using System.Text.RegularExpressions;
using Orchestrator.Core.Model;

namespace Orchestrator.Core.Options;

/// <summary>Lets a health check reach its own task by the service's name. In DNS, that name leads to the ready tasks,
/// which would pass the check for a broken one. Pure.</summary>
/// <remarks>Only the names in the check are redirected, because replicas may join each other by another one.</remarks>
public static partial class HealthCheckHosts
{
    /// <summary>Adds a line to the hosts file for each of the service's names that the check connects to.</summary>
    public static ContainerSpec AddTo(ContainerSpec container, string service, IEnumerable<AssignedNetwork> networks)
    {
        var called = CalledBy(container);
        foreach (var joined in networks.Where(joined => joined.Address.Length > 0 && !joined.Network.Ingress))
            foreach (var name in joined.Aliases.Prepend(service))
                if (called.Remove(name))
                    container = container with { Hosts = container.Hosts.Add($"{joined.Address} {name}") };
        return container;
    }

    /// <summary>The hosts in the check's command and its variables, unless the hosts file lists them already.</summary>
    public static HashSet<string> CalledBy(ContainerSpec container)
    {
        if (container.Health is not { Test: [_, _, ..] test })
            return [];
        var command = Variable().Replace(string.Join(' ', test), match => ValueOf(container, match.Groups[1].Value));
        var called = Host().Matches(command.Replace("\"", "").Replace("'", "")).Select(match => match.Groups[1].Value)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        called.ExceptWith(container.Hosts.SelectMany(line => line.Split(' ')).Append(container.Hostname));
        return called;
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
