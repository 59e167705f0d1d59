using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>The checks of a stack that depend on plugins. They run before anything is sent.</summary>
internal static class StackAdmission
{
    /// <param name="newNamespace">null unless the stack's namespace is still to be created</param>
    /// <returns>the steps with the plugins' warnings</returns>
    /// <exception cref="CliException">a plugin refuses a service, or is unavailable</exception>
    public static async Task<StackSteps> ReviewAsync(
        Invocation run, StackPlan plan, StackSteps steps, string? newNamespace, CancellationToken ct)
    {
        var services = steps.Services.ToBuilder();
        var refusals = new List<ComposeProblem>();
        foreach (var (index, step) in steps.Services.Index().Where(pair => pair.Item.IsSent))
            try
            {
                if (await TryAsync(run, run.Api.ReviewServiceAsync(step.Wanted, newNamespace, ct))
                    is not { Enabled: true } review)
                    break;
                services[index] = step with { PluginWarnings = review.Warnings };
            }
            catch (CliException e) when (e.Code == ErrorCodes.AdmissionRefused)
            {
                refusals.Add(StackConflicts.Error(plan.Services[index], e.Message));
            }
        return refusals.Count > 0
            ? throw ComposeFiles.Refusal(ExitCode.Failed, refusals, plan.IsFromManifests)
            : steps with { Services = services.ToImmutable() };
    }

    /// <exception cref="CliException">a secret that is to be sent names a plugin that is not enabled</exception>
    public static async Task RequireDriversAsync(Invocation run, StackPlan plan, StackSteps steps, CancellationToken ct)
    {
        var secrets = plan.Secrets.Zip(steps.Secrets).Where(pair => pair.First.Request?.Driver is not null
                && pair.Second.Kind is FileStepKind.Create or FileStepKind.Replace)
            .Select(pair => pair.First).ToList();
        if (secrets.Count == 0)
            return;
        var drivers = (await TryAsync(run, run.Api.ListSecretDriversAsync(ct)))?.Drivers;
        ComposeProblem[] problems =
        [
            .. from secret in secrets
               let driver = secret.Request!.Driver!.Name
               where drivers?.Contains(driver) != true
               select new ComposeProblem(secret.Place, $"secret {secret.Name}: " + (drivers is null
                   ? "the daemon is too old for secret drivers: upgrade swarmnet on all managers"
                   : $"no secret provider plugin named '{driver}' is enabled: see swarmnet plugin ls"), IsError: true),
        ];
        if (problems.Length > 0)
            throw ComposeFiles.Refusal(ExitCode.NotFound, problems, plan.IsFromManifests);
    }

    /// <returns>null if the daemon lacks the route; its cluster then has no plugins</returns>
    private static async Task<T?> TryAsync<T>(Invocation run, Task<T> request) where T : class
    {
        try
        {
            return await request;
        }
        // Within a namespace, an unknown route has no status.
        catch (CliException e) when (LegacyErrors.IsUnknownRoute(e)
            || (e is { Status: null, ExitCode: ExitCode.Failed } && run.Address.Namespace is not null))
        {
            return null;
        }
    }
}
