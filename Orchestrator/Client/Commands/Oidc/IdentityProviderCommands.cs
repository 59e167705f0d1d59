using System.CommandLine;
using Orchestrator.Client.Contexts;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Oidc;

internal static class IdentityProviderCommands
{
    private const string GroupHelp = "Grant a role to the members of a group: GROUP=ROLE[:NAMESPACE]";
    private const string RuleHelp = "Grant a role to tokens with all of these claims: CLAIM=VALUE,...,role=ROLE";

    public static CommandEntry Entry => new("identity-provider", "Manage OpenID Connect providers", CommandTopic.Access)
    {
        Children =
        [
            new("create", "Trust an OpenID Connect provider") { Build = BuildCreate },
            new("ls", "List the identity providers") { Aliases = ["list"], Build = BuildList },
            new("inspect", "Show the details of identity providers") { Build = BuildInspect },
            new("update", "Update an identity provider") { Build = BuildUpdate },
            new("rm", "Remove identity providers") { Aliases = ["remove"], Build = BuildRemove },
        ],
    };

    private static Option[] Settings =>
    [
        Flag.Text("--client-secret-file", "File with the client secret (- for standard input); empty for none", "file"),
        Flag.Text("--ca-cert", "CA certificates for the provider's HTTPS; empty for the managers' own", "file"),
        Flag.List("--scope", "Scope to request (default, if offered: profile, email, groups, offline_access)", "scope"),
        Flag.Text("--user-claim", "Claim that names the user (default sub)", "claim"),
        Flag.Text("--groups-claim", "Claim that lists the user's groups (default groups)", "claim"),
    ];

    private static CliCommand BuildCreate() => new(
        "identity-provider create", "Trust the tokens of an OpenID Connect provider.", CreateAsync)
    {
        Examples =
        [
            "swarmnet identity-provider create sso --issuer https://sso.example.com --client-id swarmnet "
                + "--group developers=deployer:blue",
            "swarmnet identity-provider create github --issuer https://token.actions.githubusercontent.com "
                + "--audience swarmnet-prod --rule repository=acme/shop,ref=refs/heads/main,role=deployer:blue",
        ],
        Usage = ArgumentSyntax.Exactly(1, "NAME"),
        Flags =
        [
            Flag.Text("--issuer", "URL of the issuer, exactly as in its tokens (required)", "url"),
            Flag.Text("--client-id", "Client ID, for logins through the CLI and the web UI", "id"),
            Flag.Text("--audience", "Audience of tokens that are obtained elsewhere, such as in CI"),
            Flag.List("--group", GroupHelp, "mapping"), Flag.List("--rule", RuleHelp, "rule"), .. Settings,
        ],
    };

    private static CliCommand BuildUpdate() => new(
        "identity-provider update", "Update an identity provider. Issued tokens are affected at once.", UpdateAsync)
    {
        Examples = ["swarmnet identity-provider update sso --group-add ops=operator --group-rm interns"],
        NameArgument = IdentityProviderClient.Kind,
        Flags = [.. MappingChanges, .. Settings],
    };

    private static Option[] MappingChanges =>
    [
        Flag.List("--group-add", GroupHelp, "mapping"), Flag.List("--group-rm", "Remove all roles of a group", "group"),
        Flag.List("--rule-add", RuleHelp, "rule"),
        Flag.List("--rule-rm", "Remove the rules with exactly these claims: CLAIM=VALUE,...", "rule"),
    ];

    private static CliCommand BuildList() => new("identity-provider ls", "List the identity providers.", ListAsync)
    {
        Examples = ["swarmnet identity-provider ls"], Flags = [Flag.Quiet("Only print names"), Flag.Format()],
    };

    private static CliCommand BuildInspect() => new(
        "identity-provider inspect", "Show the details of identity providers.", (cli, ct) => InspectRun.ShowAsync(
            cli, name => cli.Api.InspectIdentityProviderAsync(name, ct), provider => Write(cli, provider)))
    {
        Examples = ["swarmnet identity-provider inspect --pretty sso"],
        Names = IdentityProviderClient.Kind, Flags = InspectRun.Flags("{{.Issuer}}"),
    };

    private static CliCommand BuildRemove() => new(
        "identity-provider rm", "Remove identity providers. Their tokens stop working at once.",
        (cli, ct) => BatchRun.EchoEachAsync(cli, name => cli.Api.RemoveIdentityProviderAsync(name, ct)))
    {
        Examples = ["swarmnet identity-provider rm sso"], Names = IdentityProviderClient.Kind,
    };

    private static async Task CreateAsync(Invocation cli, CancellationToken ct)
    {
        if (!cli.Has("--issuer") || cli.Has("--client-id") == cli.Has("--audience"))
            throw CliException.Usage(
                "--issuer is required, with either --client-id (for logins) or --audience (for CI tokens)", null,
                "See: swarmnet identity-provider create --help");
        var provider = SettingsOf(cli) with
        {
            Issuer = cli.Text("--issuer"), ClientId = cli.Text("--client-id"), Audience = cli.Text("--audience"),
            Groups = cli.ParseEach("--group", MappingSyntax.ParseGroup),
            Rules = cli.ParseEach("--rule", MappingSyntax.ParseRule),
        };
        await cli.Api.CreateIdentityProviderAsync(provider, ct);
        cli.Out.WriteLine(provider.Name);
        if (provider is { Groups: [], Rules: [] })
            cli.Error.WriteLine("Warning: without a group or a rule, no token of this provider gets access.");
        WarnOfMissingOfflineScope(cli, provider);
    }

    private static async Task UpdateAsync(Invocation cli, CancellationToken ct)
    {
        if (!MappingChanges.Concat(Settings).Any(flag => cli.IsGiven(flag.Name)))
            throw CliException.Usage("nothing to update", null, "See: swarmnet identity-provider update --help");
        var (changes, addedGroups) = (SettingsOf(cli), cli.ParseEach("--group-add", MappingSyntax.ParseGroup));
        var addedRules = cli.ParseEach("--rule-add", MappingSyntax.ParseRule);
        var old = (await cli.Api.InspectIdentityProviderAsync(cli.Arguments[0], ct)).Read();
        List<GroupMappingDto> groups = [.. old.Groups ?? []];
        List<ClaimRuleDto> rules = [.. old.Rules ?? []];
        foreach (var group in cli.List("--group-rm"))
            RequireRemoved(groups.RemoveAll(mapping => mapping.Group == group), $"group {group}");
        foreach (var rule in cli.ParseEach("--rule-rm", MappingSyntax.ParseRule))
            RequireRemoved(
                rules.RemoveAll(x => MappingSyntax.HaveSameClaims(x, rule)), $"rule {MappingSyntax.Format(rule)}");
        await cli.Api.UpdateIdentityProviderAsync(changes with
        {
            Version = old.Version,
            Groups = [.. groups.Concat(addedGroups).DistinctBy(MappingSyntax.Format)],
            Rules = [.. rules.Concat(addedRules).DistinctBy(MappingSyntax.Format)],
        }, ct);
        cli.Out.WriteLine(old.Name);
        WarnOfMissingOfflineScope(cli, changes);

        void RequireRemoved(int count, string what)
        {
            if (count == 0)
                throw new CliException(
                    ExitCode.NotFound, $"identity provider {old.Name} has no {what}", null,
                    $"See: swarmnet identity-provider inspect --pretty {old.Name}");
        }
    }

    private static void WarnOfMissingOfflineScope(Invocation cli, IdentityProviderDto provider)
    {
        if (provider.Scopes is { Count: > 0 } scopes && !scopes.Contains("offline_access"))
            cli.Error.WriteLine("Warning: without --scope offline_access, most providers issue no refresh token, so "
                + "a login ends when its first token expires.");
    }

    private static IdentityProviderDto SettingsOf(Invocation cli) => new()
    {
        Name = cli.Arguments[0],
        ClientSecret = CredentialFile.ReadFlag(cli, "--client-secret-file"),
        CaCertificate = CredentialFile.ReadFlag(cli, "--ca-cert"),
        Scopes = cli.Has("--scope") ? [.. cli.List("--scope").Where(scope => scope.Length > 0)] : null,
        UserClaim = cli.Text("--user-claim"), GroupsClaim = cli.Text("--groups-claim"),
    };

    private static async Task ListAsync(Invocation cli, CancellationToken ct)
    {
        new ListView<IdentityProviderDto>(
            [
                new("Name", "NAME", provider => provider.Name ?? ""),
                new("Issuer", "ISSUER", provider => provider.Issuer ?? ""),
                new("Audience", "AUDIENCE", provider => provider.ClientId ?? provider.Audience ?? ""),
                new("Login", "LOGIN", provider => provider.ClientId is null ? "no" : "yes"),
                new("Groups", "GROUPS", provider => Numbers.Text(provider.Groups?.Count ?? 0)),
                new("Rules", "RULES", provider => Numbers.Text(provider.Rules?.Count ?? 0)),
            ])
            .Write(cli, await cli.Api.ListIdentityProvidersAsync(ct), provider => provider.Name);
    }

    private static void Write(Invocation cli, IdentityProviderDto provider)
    {
        var text = new PrettyText(cli.Out);
        text.Line("Name", provider.Name);
        text.Line("Issuer", provider.Issuer);
        text.Line("Client ID", provider.ClientId);
        text.Line("Client secret", provider.HasClientSecret == true ? "set" : null);
        text.Line("Audience", provider.Audience);
        text.Line("User claim", provider.UserClaim);
        text.Line("Groups claim", provider.GroupsClaim);
        text.List("Scopes", provider.Scopes ?? []);
        text.List("Groups", [.. (provider.Groups ?? []).Select(MappingSyntax.Format)]);
        text.List("Rules", [.. (provider.Rules ?? []).Select(MappingSyntax.Format)]);
    }
}
