using System.CommandLine;
using Orchestrator.Client.Contexts;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Contexts;

internal static class ContextChanges
{
    public static CliCommand BuildImport() => new(
        "context import", "Create a context from the file that \"swarmnet user create\" wrote.", ImportAsync)
    {
        Examples = ["swarmnet context import prod dev.context", "swarmnet context import --force prod - < dev.context"],
        Usage = ArgumentSyntax.Exactly(2, "NAME FILE|-"),
        Flags = [Flag.Switch("--force", "Replace an existing context of this name", "-f")],
    };

    public static CliCommand BuildCreate() => new("context create", "Create a context.", (cli, ct) =>
        CreateAsync(cli, ApplyFlags(cli, new ClusterContext()), replace: false, ct))
    {
        Examples =
        [
            "swarmnet context create prod --host tcp://10.0.0.1:2376 --host tcp://10.0.0.2:2376 --ca-cert ca.pem",
            "swarmnet context create lab --host ssh://root@lab1",
        ],
        Usage = ArgumentSyntax.Exactly(1, "NAME"), Flags = Settings(),
    };

    public static CliCommand BuildUpdate() => new("context update", "Update a context.", UpdateAsync)
    {
        Examples = ["swarmnet context update prod --namespace blue", "swarmnet context update prod --ca-cert ca.pem"],
        Usage = ArgumentSyntax.Exactly(1, "NAME"), Flags = Settings(),
    };

    public static CliCommand BuildUse() => new(
        "context use", "Set the current context. The context \"default\" is this host's daemon.", UseAsync)
    {
        Examples = ["swarmnet context use prod"], Usage = ArgumentSyntax.Exactly(1, "NAME"),
    };

    public static CliCommand BuildRemove() => new("context rm", "Remove contexts and their credentials.", RemoveAsync)
    {
        Examples = ["swarmnet context rm prod"],
        Usage = ArgumentSyntax.AtLeast(1, "NAME [NAME...]"),
        Flags = [Flag.Switch("--force", "Also remove the current context, and switch to default", "-f")],
    };

    private static Option[] Settings() =>
    [
        Flag.List("--host", "Manager as tcp://HOST:PORT or ssh:// (repeat for failover), or unix://", "address"),
        Flag.Text("--ca-cert", "CA certificate of the cluster's API, in PEM format", "file"),
        Flag.Text("--cert", "Client certificate in PEM format; needs --key", "file"),
        Flag.Text("--key", "Private key of the client certificate", "file"),
        Flag.Text("--token-file", "Store the bearer token from this file (- for standard input)", "file"),
        Flag.Text("--namespace", "Namespace for commands; empty for that of the credential", "name"),
        Flag.Text("--description", "Description of the context"),
    ];

    private static Task ImportAsync(Invocation cli, CancellationToken ct) => CreateAsync(
        cli, CredentialFile.Read(cli.Context, cli.Arguments[1], "swarmnet context import", ContextImport.Read),
        cli.IsOn("--force"), ct);

    private static async Task CreateAsync(Invocation cli, ClusterContext saved, bool replace, CancellationToken ct)
    {
        var (store, name) = (ContextStore.Of(cli.Context), cli.Arguments[0]);
        using var storeLock = await store.LockAsync(ct);
        if (!replace && store.Contains(name))
            throw new CliException(
                ExitCode.Conflict, $"context {name} already exists", null,
                "Change it with \"swarmnet context update\", or replace it with \"swarmnet context import --force\".");
        store.Write(name, store.Contains(name) ? saved with { Namespace = NamespaceOf(store, name) } : saved);
        cli.Out.WriteLine(name);
        if (saved is { CaCertificate: not null, HasCredential: false })
            cli.Error.WriteLine(LoginRenewal.HintFor(name));
        if (store.Current() != name)
            cli.Error.WriteLine($"Make it the current context: swarmnet context use {name}");
    }

    /// <summary>A renewed credential must not move later commands to another namespace.</summary>
    private static string? NamespaceOf(ContextStore store, string name)
    {
        try
        {
            return store.Read(name).Namespace;
        }
        catch (CliException)
        {
            return null; // the import repairs a damaged file
        }
    }

    private static async Task UpdateAsync(Invocation cli, CancellationToken ct)
    {
        var (store, name) = (ContextStore.Of(cli.Context), cli.Arguments[0]);
        if (!Array.Exists(Settings(), flag => cli.IsGiven(flag.Name)))
            throw CliException.Usage("nothing to update", null, "See: swarmnet context update --help");
        using var storeLock = await store.LockAsync(ct);
        store.Write(name, ApplyFlags(cli, store.Read(name)));
        cli.Out.WriteLine(name);
    }

    private static ClusterContext ApplyFlags(Invocation cli, ClusterContext saved)
    {
        var (certificate, key, token) = (Content("--cert"), Content("--key"), Content("--token-file"));
        if (token is not null && (certificate ?? key) is not null)
            throw CliException.Usage("a context has one credential: use either --token-file, or --cert and --key");
        if ((certificate ?? key ?? token) is not null)
            saved = saved.WithoutCredential() with { Certificate = certificate, Key = key, Token = token };
        if (cli.Has("--host")) // the new hosts may belong to another cluster
            saved = saved with { Managers = null, LastFailover = null };
        try
        {
            return (saved with
            {
                Hosts = cli.Has("--host")
                    ? [.. cli.List("--host").SelectMany(AddressSelection.SplitHosts)]
                    : saved.Hosts,
                CaCertificate = Content("--ca-cert") ?? saved.CaCertificate,
                Description = cli.Text("--description") ?? saved.Description,
                Namespace = cli.Text("--namespace") switch
                {
                    null => saved.Namespace,
                    "" => null,
                    var name => GlobalOptions.CheckNamespace(name, "in --namespace"),
                },
            }).Validated();
        }
        catch (FormatException e)
        {
            throw CliException.Usage(
                e.Message, $"in context {cli.Arguments[0]}", "See: swarmnet context create --help");
        }

        string? Content(string flag) =>
            cli.Text(flag) is { } path ? CredentialFile.ReadText(cli.Context, path, flag) : null;
    }

    private static async Task UseAsync(Invocation cli, CancellationToken ct)
    {
        var (store, name) = (ContextStore.Of(cli.Context), cli.Arguments[0]);
        using var storeLock = await store.LockAsync(ct);
        if (name != ContextStore.Default)
            store.Read(name);
        store.Use(name);
        cli.Out.WriteLine(name);
        foreach (var variable in (string[])[AddressSelection.ContextVariable, ApiAddress.Variable])
            if (!string.IsNullOrEmpty(cli.Context.Variable(variable)))
                cli.Error.WriteLine($"Warning: {variable} is set, and overrides the current context.");
    }

    private static async Task<int> RemoveAsync(Invocation cli, CancellationToken ct)
    {
        var store = ContextStore.Of(cli.Context);
        using var storeLock = await store.LockAsync(ct);
        return await BatchRun.EachAsync(cli, name =>
        {
            if (name != ContextStore.Default && !store.Contains(name))
                throw store.Missing(name);
            if (name != ContextStore.Default && store.Current() == name)
                store.Use(cli.IsOn("--force") ? ContextStore.Default : throw new CliException(
                    ExitCode.Conflict, $"context {name} is the current context", null,
                    "Switch first with \"swarmnet context use\", or add --force."));
            store.Remove(name);
            return cli.Out.WriteLineAsync(name);
        });
    }
}
