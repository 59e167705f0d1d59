namespace Orchestrator.NodeAgent.Networks.HelperProcess;

/// <summary>Options of the process that serves DNS and the Docker network plugin. All paths are absolute.</summary>
/// <param name="Router">the network namespace in which DNS is served</param>
/// <param name="Plugin">the socket of the Docker network plugin; empty if there is no engine</param>
/// <param name="Resolvers">the host's resolv.conf</param>
public sealed record HelperOptions(
    string Directory, string DnsTableFile, string Router, string Plugin, string Resolvers)
{
    public const string Command = "network-helper";
    public const string AttachSocketFile = "attach.sock";
    public const string CheckSocketFile = "check.sock";

    /// <summary>The runtime directory of the proxy that the helper supervises; empty if there is no proxy.</summary>
    public string ProxyDirectory { get; init; } = "";

    /// <summary>The socket on which the daemon serves standalone containers' join and leave requests.</summary>
    public string AttachSocket => Path.Combine(Directory, AttachSocketFile);

    /// <summary>The socket on which the daemon reports whether a health check has sent a DNS query.</summary>
    internal string CheckSocket => Path.Combine(Directory, CheckSocketFile);

    internal string PidFile => Path.Combine(Directory, "helper");

    internal string LogFile => Path.Combine(Directory, "helper.log");

    internal ImmutableArray<string> Arguments(string configHash) =>
    [
        Command, Directory, $"--names={DnsTableFile}", $"--router={Router}", $"--plugin={Plugin}",
        $"--resolvers={Resolvers}", $"--proxy={ProxyDirectory}", $"--kind={configHash}",
    ];

    /// <param name="arguments">without the command</param>
    /// <returns>null if the arguments are invalid</returns>
    internal static HelperOptions? Read(IReadOnlyList<string> arguments, out string configHash)
    {
        configHash = Option("--kind=");
        var options = arguments is [['/', ..] directory, ..]
            ? new HelperOptions(
                directory, Option("--names="), Option("--router="), Option("--plugin="), Option("--resolvers="))
            {
                ProxyDirectory = Option("--proxy="),
            }
            : null;
        return options is { DnsTableFile.Length: > 0, Router.Length: > 0, Resolvers.Length: > 0 } ? options : null;

        string Option(string name) => arguments
            .FirstOrDefault(argument => argument.StartsWith(name, StringComparison.Ordinal))?[name.Length..] ?? "";
    }
}
