using System.Net;
using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Has a manager validate and order the requests of a deployment.</summary>
internal static class RequestPlan
{
    /// <summary>Above the manager's own limit, which allows for slow admission plugins.</summary>
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromMinutes(6);

    private static readonly TimeSpan TimeoutPerRequest = TimeSpan.FromSeconds(10);

    /// <summary>Sets each <see cref="StackRequest.Result"/>.</summary>
    /// <param name="run">in a namespace that exists</param>
    /// <param name="source">for the error, such as "the manifests"</param>
    /// <returns>the requests in the order to send them; null if the manager cannot validate them together</returns>
    /// <exception cref="CliException">lists all refusals</exception>
    public static async Task<IReadOnlyList<StackRequest>?> ValidateAsync(
        Invocation run, IReadOnlyList<StackRequest> requests, string source, bool withPlacement, CancellationToken ct)
    {
        if (requests.Count == 0)
            return requests;
        if (await RequestAsync(run, requests, withPlacement, ct) is not { } plan)
            return null;
        foreach (var (request, result) in requests.Zip(plan.Results))
            request.Result = result;
        var refusals = new List<(StackRequest, CliException)>();
        foreach (var request in requests)
        {
            if (request.Result is not { Status: { } status } result)
                continue;
            var refusal = ApiErrors.From((HttpStatusCode)status, result.Error, $"at {run.Address}", run.Address.Target);
            if (request.Tolerates?.Invoke(refusal) != true)
                refusals.Add((request, request.Explain(refusal)));
        }
        if (refusals.Count > 0)
            throw Refusal(refusals, source);
        return plan.Order.Count == requests.Count
            ? [.. plan.Order.Select(index => requests[index])]
            : throw new CliException(ExitCode.Failed, "the manager returned an incomplete plan, so nothing was sent");
    }

    private static CliException Refusal(List<(StackRequest Request, CliException Error)> refusals, string source)
    {
        var lines = refusals.Select(one => (one.Request.Place is { } place ? $"{place}: " : "")
            + one.Request.Run.Hints.Apply($"{one.Request.Subject}: {one.Error.Message}"));
        var fixes = refusals.Select(one => one.Error.Fix).OfType<string>().Distinct();
        var first = refusals[0].Error;
        return new CliException(
            first.ExitCode, $"{DecisionText.Count(refusals.Count, "error")} in {source}, so nothing was sent",
            string.Join('\n', lines), string.Join('\n', fixes))
        {
            Code = first.Code,
        };
    }

    private static async Task<DeploymentPlanDto?> RequestAsync(
        Invocation run, IReadOnlyList<StackRequest> requests, bool withPlacement, CancellationToken ct)
    {
        var timeout = run.Api.Timeout + (TimeoutPerRequest * requests.Count);
        using var api = new ApiClient(run.Address, run.Context.Clock)
        {
            Timeout = timeout < MaxTimeout ? timeout : MaxTimeout,
        };
        try
        {
            var plan = await api.PlanDeploymentAsync(Describe(requests, withPlacement), ct);
            if (plan is null)
                run.Error.WriteLine($"Warning: the changes exceed {DeploymentDto.MaxBytes >> 20} MiB, so services are "
                    + "validated one by one, and a refusal may leave a partial deployment.");
            return plan;
        }
        // A role that only writes secrets or removes services does not need the permission "plan service".
        catch (CliException e) when (LegacyErrors.IsUnknownRoute(e, run.Address) || e.Status == 403)
        {
            return null;
        }
    }

    private static DeploymentDto Describe(IReadOnlyList<StackRequest> requests, bool withPlacement)
    {
        var indexes = requests.Index().ToDictionary(pair => pair.Item, pair => pair.Index);
        var described = requests.Select(request => new DeploymentRequestDto
        {
            Action = request.Action,
            Namespace = request.Run.Address.Namespace,
            Name = request.Name,
            Body = DeploymentClient.ToJson(request.Body),
            Query = request.Query,
            Phase = request.Phase,
            After = [.. request.After.Select(other => indexes[other])],
            Optional = request.Tolerates is not null,
            Force = request.IsForced,
        });
        return new DeploymentDto { Requests = [.. described], Placement = withPlacement };
    }
}
