using Orchestrator.Core.Security;

namespace Orchestrator.Manager.Problems;

/// <summary>Reports the expiry of the CA, and of each user's longest-lived credential. Pure.</summary>
internal static class CredentialProblems
{
    private static readonly TimeSpan MaxNotice = TimeSpan.FromDays(14);
    private static readonly TimeSpan CaNotice = TimeSpan.FromDays(90);

    public static IEnumerable<Problem> Of(StateSnapshot state, DateTimeOffset now)
    {
        foreach (var user in state.All(StoredKinds.Users).Values)
        {
            if (user.Credentials.MaxBy(credential => credential.ExpiresAt) is not { } last)
                continue;
            var notice = TimeSpan.FromTicks(Math.Min(MaxNotice.Ticks, (last.ExpiresAt - last.CreatedAt).Ticks / 4));
            if ((last.ExpiresAt - now).Duration() > notice)
                continue;
            var (kind, flag) = last.Kind == CredentialKind.Token ? ("token", " --token") : ("certificate", "");
            var tense = last.ExpiresAt > now ? "expires" : "expired";
            yield return new Problem(ProblemKind.Credential, user.Name, new Finding(Severity.Warn, "credentials",
                $"the {kind} of user {user.Name} {tense} at {Validity.Text(last.ExpiresAt)}",
                "the user has no other credential that lasts longer",
                $"run swarmnet user issue {user.Name}{flag}, and hand the new {kind} over")) { MayBeTransient = false };
        }
    }

    public static IEnumerable<Problem> OfCa(StateSnapshot state, DateTimeOffset now)
    {
        if (state.Cluster is { } cluster && CaRotations.ExpiryOf(cluster) is { } end && end - now < CaNotice)
            yield return new Problem(ProblemKind.Ca, "cluster", new Finding(
                end > now ? Severity.Warn : Severity.Error, "ca",
                $"the cluster's CA {(end > now ? "expires" : "expired")} at {Validity.Text(end)}",
                "after that, nodes cannot connect, and backups with this CA cannot be restored",
                cluster.Rotation is null
                    ? "run swarmnet ca --rotate and take a new backup; otherwise the leader rotates to a generated CA "
                        + $"{CaRotations.RenewalPeriod.Days} days before the expiry"
                    : "let the rotation complete, then take a new backup"));
    }
}
