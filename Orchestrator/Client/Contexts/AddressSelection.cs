using System.Security.Cryptography;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Contexts;

/// <summary>Chooses the daemon, credential and namespace: flags, then variables, then the current context.</summary>
internal sealed class AddressSelection(GlobalOptions options, CliContext cli)
{
    public const string ContextVariable = "SWARMNET_CONTEXT";

    private const string TokenVariable = "SWARMNET_TOKEN";
    private const string TokenFileVariable = "SWARMNET_TOKEN_FILE";
    private const string CaVariable = "SWARMNET_CA_CERT";

    /// <summary>False where the process may exit before a renewed login is saved, which would lose it, and where the
    /// user would not see the warning of a failover.</summary>
    public bool UpdatesContext { get; init; } = true;

    public HostChoice HostChoice { get; init; }

    /// <returns>one name or a comma-separated list; <see cref="ContextStore.Default"/> if a host is given</returns>
    public string ContextName()
    {
        if (cli.FixedAddress is not null)
            return (options.Host ?? options.Context) is null
                ? ContextStore.Default
                : throw CliException.Usage($"{(options.Host is null ? "--context" : "--host")} is not available here");
        if (options.Context is not null || options.Host is not null)
            return options.Context ?? ContextStore.Default;
        return (Variable(ContextVariable), Variable(ApiAddress.Variable)) switch
        {
            (null, null) => ContextStore.Find(cli)?.Current() ?? ContextStore.Default,
            (null, _) => ContextStore.Default,
            (var name, null) => name,
            _ => throw CliException.Usage(
                $"both {ContextVariable} and {ApiAddress.Variable} are set", null,
                "Unset one of them, or choose with --context or --host."),
        };
    }

    /// <returns>the caller disposes its <see cref="ApiAddress.Transport"/></returns>
    public ApiAddress Select()
    {
        var name = ContextName();
        var context = name == ContextStore.Default ? null : ContextStore.Of(cli).Read(name);
        var ns = NamespaceOf(name, context);
        return (cli.FixedAddress ?? Connect(name, context)) with { Namespace = ns };
    }

    /// <summary>The address of a Docker engine, with the same TLS and SSH rules as Docker's client.</summary>
    /// <param name="certificates">the directory with ca.pem, cert.pem and key.pem; null for Docker's variables</param>
    /// <returns>the caller disposes its <see cref="ApiAddress.Transport"/></returns>
    public ApiAddress OfEngine(string text, string? certificates, string flag)
    {
        if (cli.FixedAddress is not null)
            throw CliException.Usage($"{flag} is not available here");
        try
        {
            var address = ApiAddress.Parse(text);
            if (!address.IsTcp && certificates is not null)
                throw new FormatException("certificates apply only to a tcp:// address");
            if (address.Ssh is { } ssh)
            {
                string[] socket = ssh.SocketPath is null ? [] : ["--host", $"unix://{ssh.SocketPath}"];
                return address with
                {
                    Transport = ApiConnection.OverStream(
                        () => cli.StartSsh([.. ssh.Login, "docker", .. socket, "system", "dial-stdio"])),
                };
            }
            if (address.IsTcp && (Variable("DOCKER_TLS_VERIFY") is not null || ApiAddress.RequiresTls(text)))
                certificates ??= Variable("DOCKER_CERT_PATH") ?? Variable("DOCKER_CONFIG")
                    ?? Path.Combine(Variable("HOME") ?? "/", ".docker");
            return certificates is null ? address
                : address with { Transport = ApiConnection.ToEngine(Pem("ca"), Pem("cert"), Pem("key")) };
        }
        catch (Exception e) when (e is FormatException or CryptographicException)
        {
            throw CliException.Usage(e.Message, e is FormatException ? $"in {flag}" : $"in {certificates}");
        }

        string Pem(string name) =>
            CredentialFile.ReadText(cli, Path.Combine(certificates!, $"{name}.pem"), $"the TLS files for {flag}");
    }

    /// <summary>A comma separates addresses, but may be part of a socket's path.</summary>
    public static string[] SplitHosts(string text) =>
        text.StartsWith('/') || text.StartsWith("unix:", StringComparison.Ordinal)
            ? [text]
            : text.Split(',', StringSplitOptions.TrimEntries);

    /// <summary>For the routes that need no credential.</summary>
    public static ApiAddress ForSignIn(string name, ClusterContext saved, TimeProvider clock) =>
        TlsAddress(TargetOf(name, saved.WithoutCredential()) with { HealthPath = SignInClient.Root }, clock);

    private string? NamespaceOf(string name, ClusterContext? context)
    {
        if (options.Namespace is { } flag)
            return GlobalOptions.CheckNamespace(flag, "in --namespace");
        if (Variable(GlobalOptions.NamespaceVariable) is { } variable)
            return GlobalOptions.CheckNamespace(variable, $"in {GlobalOptions.NamespaceVariable}");
        return context?.Namespace is { } setting ? GlobalOptions.CheckNamespace(setting, $"in context {name}") : null;
    }

    private string SourceOf(string name, ClusterContext? context, string? hosts)
    {
        if (options.Host is not null)
            return "--host";
        if (context is not null)
            return $"context {name}";
        return hosts is not null ? ApiAddress.Variable : $"the default address {ApiAddress.Default}";
    }

    private ApiAddress Connect(string name, ClusterContext? context)
    {
        // The --context flag overrides the variable, even if it selects the built-in context "default".
        var usesVariable = context is null && options.Context is null;
        var hosts = options.Host ?? (usesVariable ? Variable(ApiAddress.Variable) : null);
        var settings = context ?? new ClusterContext { Hosts = [ApiAddress.Default] };
        if (hosts is not null)
            settings = settings with { Hosts = SplitHosts(hosts) };
        List<string> sources = [SourceOf(name, context, hosts)];
        settings = WithVariables(settings, name, sources);
        try
        {
            settings.Validated();
        }
        catch (FormatException e)
        {
            throw CliException.Usage(e.Message, $"in {string.Join(", ", sources)}", sources.Count == 1 ? null
                : $"Set {ApiAddress.Variable} to tcp://MANAGER:2376 and {CaVariable} to the CA certificate's path,\n"
                    + "or unset these variables.");
        }
        var address = ApiAddress.Parse(settings.Hosts[0]);
        if (settings.CaCertificate is not null)
        {
            var target = TargetOf(context is null ? null : name, settings);
            return TlsAddress(WithCredential(target, settings), cli.Clock) with
            {
                FirstOfSeveral = target.Hosts.Count > 1 ? address.ToString() : null,
            };
        }
        if (address.Ssh is null)
            return address;
        var isOfContext = context is not null && hosts is null;
        var managers = new SshManagers(
            cli, isOfContext ? name : null, isOfContext ? settings : new() { Hosts = settings.Hosts }, HostChoice)
        {
            UpdatesContext = UpdatesContext,
        };
        return address with
        {
            Transport = managers.Connect(), FirstOfSeveral = settings.Hosts.Count > 1 ? address.ToString() : null,
        };
    }

    /// <summary>A variable must not override a context's setting: it may be meant for another cluster.</summary>
    private ClusterContext WithVariables(ClusterContext settings, string name, List<string> sources)
    {
        if (Variable(CaVariable) is { } path)
        {
            AddSource(CaVariable, settings.CaCertificate is not null, "a CA certificate");
            settings = settings with { CaCertificate = CredentialFile.ReadText(cli, path, CaVariable) };
        }
        if (VariableToken() is { } token)
        {
            AddSource(Variable(TokenVariable) is null ? TokenFileVariable : TokenVariable, settings.HasCredential,
                "a credential");
            settings = settings with { Token = token };
        }
        return settings;

        void AddSource(string variable, bool isSetInContext, string what)
        {
            if (isSetInContext)
                throw CliException.Usage(
                    $"{variable} is set, but context {name} has {what}", null, $"Unset {variable}.");
            sources.Add(variable);
        }
    }

    private string? VariableToken() => (Variable(TokenVariable), Variable(TokenFileVariable)) switch
    {
        (var token, null) => token?.Trim(),
        (null, "-") => throw CliException.Usage($"{TokenFileVariable} is read repeatedly, so it cannot be -"),
        (null, var path) => CredentialFile.Read(cli, path, TokenFileVariable,
            bytes => ClusterContext.CheckToken(TextFile.Decode(bytes).Trim())),
        _ => throw CliException.Usage($"both {TokenVariable} and {TokenFileVariable} are set", null, "Unset one."),
    };

    /// <summary>The token comes from a variable, else from a renewable login, else from the context.</summary>
    private TlsTarget WithCredential(TlsTarget target, ClusterContext settings)
    {
        var name = target.Context;
        var import = $"Import a new credential from an administrator: swarmnet context import --force {name} FILE";
        if (settings.CertificateExpiry() is { } expiry && expiry <= cli.Clock.GetUtcNow())
            throw new CliException(
                ExitCode.Unreachable, $"the client certificate of context {name} expired at {expiry:u}", null, import);
        if (name is null || (Variable(TokenVariable) ?? Variable(TokenFileVariable)) is not null)
            return target with
            {
                Token = _ => Task.FromResult(VariableToken()),
                CredentialHint = $"Set {TokenVariable} or {TokenFileVariable} to a valid token.",
            };
        if (settings.Login is not null || !settings.HasCredential)
            return target with
            {
                Token = UpdatesContext
                    ? new LoginRenewal(cli, name, settings).TokenAsync
                    : _ => Task.FromResult(settings.Login?.Token),
                CredentialHint = LoginRenewal.HintFor(name),
            };
        return target with { Token = _ => Task.FromResult(settings.Token), CredentialHint = import };
    }

    private static TlsTarget TargetOf(string? name, ClusterContext settings) => new(
        [.. settings.Hosts.Select(host => ApiAddress.Parse(host).Authority).Distinct(StringComparer.Ordinal)],
        settings.CaCertificate!)
    {
        Context = name, Certificate = settings.Certificate, Key = settings.Key,
    };

    private static ApiAddress TlsAddress(TlsTarget target, TimeProvider clock) =>
        new ApiAddress(null, TlsTarget.ServerName) { Transport = ApiConnection.OverTls(target, clock) };

    private string? Variable(string name) => cli.Variable(name) is { Length: > 0 } text ? text : null;
}
