namespace Orchestrator.Client.Contexts;

/// <summary>Supplies the token of a context's login, and renews it with the refresh token.</summary>
internal sealed class LoginRenewal(CliContext context, string name, ClusterContext saved)
{
    private volatile SavedLogin? _login = saved.Login;

    public static string HintFor(string name) => $"Log in: swarmnet context login {name}";

    public async Task<string?> TokenAsync(CancellationToken ct)
    {
        if (_login is not { } login || !IsDue(login))
            return _login?.Token;
        try
        {
            _login = await RenewAsync(ct);
        }
        catch (CliException) when (context.Clock.GetUtcNow() < login.ExpiresAt)
        {
            _login = login with { RenewAt = login.ExpiresAt };
        }
        catch (CliException e) when (e.Status is 401 or 403 or 404)
        {
            throw new CliException(
                ExitCode.Unreachable, $"the login of context {name} has expired", e.Message, HintFor(name))
            {
                Status = 401,
            };
        }
        return _login?.Token;
    }

    private bool IsDue(SavedLogin login) =>
        login.RefreshToken is not null && login.RenewAt <= context.Clock.GetUtcNow();

    /// <summary>Providers end the whole login when a refresh token is used twice, hence the lock.</summary>
    private async Task<SavedLogin?> RenewAsync(CancellationToken ct)
    {
        var store = ContextStore.Of(context);
        using var storeLock = await store.LockAsync(ct);
        var current = store.Read(name);
        if (current.CaCertificate != saved.CaCertificate)
            throw new CliException(ExitCode.Conflict, $"context {name} was changed while this command was running");
        if (current.Login is not { } login || !IsDue(login))
            return current.Login;
        using var client = new SignInClient(name, saved, context.Clock);
        // Not cancelled with the request: the old refresh token is spent once the provider has seen it.
        var result = await client.RedeemAsync(
            login.Provider, new SignInGrantDto { RefreshToken = login.RefreshToken }, CancellationToken.None);
        result.RefreshToken ??= login.RefreshToken;
        login = SavedLogin.Of(login.Provider, result, context.Clock.GetUtcNow());
        store.Write(name, current with { Login = login });
        return login;
    }
}
