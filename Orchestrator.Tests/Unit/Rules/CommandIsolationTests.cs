using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Orchestrator.Tests.Unit.Rules;

/// <summary>The web UI runs commands inside the root daemon, so they may reach the host only through <c>CliContext</c>.</summary>
[Category("Slow")]
public sealed class CommandIsolationTests
{
    /// <summary>Only the context of a real process leads to these files.</summary>
    private const string Adapters = "Browser|CredentialHelper|Git|HttpDownload|LocalDocker|OutputFile|PrivateFolder|SecretFile|SecretPrompt|SshLogins|SshStream";

    [TestCase(
        $@"(ChildProcess|LibC|Posix|Console|Directory|Dns|DurableFile|Environment|File|PosixSignalRegistration|Process|RandomAccess|RestrictedFile|ScratchFile|SocketCalls|{Adapters})\.\w+"
        + @"|Path\.(Exists|GetTemp\w+)|(Directory|Drive|File|ProcessStart)Info|FileStream|FileSystemWatcher|(Dll|Library)Import|WithHostPaths|new PrivateFolder",
        $"CliContext|{Adapters}", TestName = "Only_adapters_use_files_environment_and_processes")]
    [TestCase("Socket|(Tcp|Udp|Http|Registry)Client|ClientWebSocket|HttpClientHandler|SocketsHttpHandler", "ApiConnection|HttpDownload",
        TestName = "Only_the_API_connection_and_downloads_use_the_network")]
    [TestCase(@"ApiAddress\.Parse|new ApiAddress|Decorate|FixedAddress", "AddressSelection|ApiAddress|ApiConnection|CliApplication|ClusterContext",
        TestName = "Only_the_global_options_choose_the_daemon")]
    [TestCase("OfProcess|new CliContext", "CliApplication|CliContext", TestName = "Only_the_entry_point_creates_a_context")]
    // The others pace a display or a login, choose a manager or wait for a file lock.
    [TestCase(@"Task\.Delay|Thread\.Sleep|PeriodicTimer|CreateTimer", "Poller|TopCommand|ContextLogin|FailoverHandler|ManagerSelector|ContextStore|LocalBuilds",
        TestName = "Only_the_poller_waits_for_the_cluster")]
    public void Names_are_used_only_by_their_owners(string names, string owners)
    {
        var restricted = new Regex($@"^(System\.[\w.]*\b)?({names})$");
        var users = SourceTree.Product.Where(file => file.IsIn("Client"))
            .SelectMany(file => file.Nodes.Select(NameOf).Where(name => restricted.IsMatch(name))
                .Select(name => $"{Path.GetFileNameWithoutExtension(file.Path)}: {name}"))
            .ToList();
        Assert.That(users, Is.Not.Empty.And.All.Match($"^({owners}): "));
    }

    private static string NameOf(SyntaxNode node) => node switch
    {
        IdentifierNameSyntax or MemberAccessExpressionSyntax => node.ToString(),
        ObjectCreationExpressionSyntax creation => $"new {creation.Type}",
        _ => "",
    };
}
