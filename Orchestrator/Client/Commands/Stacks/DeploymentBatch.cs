using System.Net;
using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Sends a deployment's API writes to a manager as one batch, for a dry run or to submit them.</summary>
internal static class DeploymentBatch
{
    /// <summary>Above the manager's own limit, which allows for slow admission plugins.</summary>
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromMinutes(6);

    private static readonly TimeSpan TimeoutPerRequest = TimeSpan.FromSeconds(10);

    /// <summary>Sends the batch and sets each request's result. Only a submission changes the cluster.</summary>
    /// <param name="requests">the first one is scoped to an existing namespace</param>
    /// <param name="deployment">without its requests, which this method adds</param>
    /// <param name="source">for the error, such as "the manifests"</param>
    /// <returns>null if the requests are too large for a batch, so they must be sent one by one</returns>
    /// <exception cref="CliException">lists all rejected requests</exception>
    public static async Task<DeploymentPlanDto?> PostAsync(
        IReadOnlyList<StackRequest> requests, DeploymentDto deployment, string source, bool isSubmission,
        CancellationToken ct)
    {
        if (requests.Count == 0)
            return new();
        // A request that names no namespace runs in that of the batch, which must then name none either. Otherwise the
        // batch needs a namespace in which the caller may send a request.
        var cli = (requests.FirstOrDefault(request => request.Cli.Address.Namespace is null) ?? requests[0]).Cli;
        deployment = deployment with { Requests = ToDtos(requests, isSubmission) };
        if (await RequestAsync(cli, deployment, isSubmission, ct) is not { } plan)
            return null;
        foreach (var (request, result) in requests.Zip(plan.Results))
            request.Result = result;
        var errors = new List<(StackRequest, CliException)>();
        foreach (var request in requests)
            if (ErrorOf(cli, request) is { } error && request.Tolerates?.Invoke(error) != true) // not ignorable
                errors.Add((request, request.MapError(error)));
        if (errors.Count > 0)
            throw CombineErrors(errors, source);
        return plan.Order.Count == requests.Count
            ? plan
            : throw new CliException(ExitCode.Failed, "the manager returned an incomplete plan, so nothing was sent");
    }

    /// <exception cref="CliException">the request was rejected</exception>
    public static DeploymentResultDto ResultOf(StackRequest request) =>
        ErrorOf(request.Cli, request) is { } error ? throw error : request.Result!;

    /// <summary>A client for requests that take longer with each write that they contain.</summary>
    public static ApiClient ClientFor(Invocation cli, int writes)
    {
        var timeout = cli.Api.Timeout + (TimeoutPerRequest * writes);
        return new(cli.Address, cli.Context.Clock) { Timeout = timeout < MaxTimeout ? timeout : MaxTimeout };
    }

    private static CliException? ErrorOf(Invocation cli, StackRequest request) =>
        request.Result is { Status: { } status } result
            ? ApiErrors.From((HttpStatusCode)status, result.Error, $"at {cli.Address}", cli.Address.Target)
            : null;

    private static CliException CombineErrors(List<(StackRequest Request, CliException Error)> errors, string source)
    {
        // Hints.Apply adds this invocation's flags to the commands that a message suggests.
        var lines = errors.Select(item => (item.Request.Location is { } location ? $"{location}: " : "")
            + item.Request.Cli.Hints.Apply($"{item.Request.Subject}: {item.Error.Message}"));
        var fixes = errors.Select(item => item.Error.Fix).OfType<string>().Distinct();
        var first = errors[0].Error;
        return new CliException(
            first.ExitCode, $"{DecisionText.Count(errors.Count, "error")} in {source}, so nothing was sent",
            string.Join('\n', lines), string.Join('\n', fixes))
        {
            Code = first.Code,
        };
    }

    private static async Task<DeploymentPlanDto?> RequestAsync(
        Invocation cli, DeploymentDto deployment, bool isSubmission, CancellationToken ct)
    {
        using var api = ClientFor(cli, deployment.Requests!.Count);
        try
        {
            var maxBytes = cli.Context.MaxDeploymentBytes;
            var plan = await api.PostDeploymentAsync(deployment, isSubmission, maxBytes, ct);
            if (plan is null && !isSubmission)
                cli.Error.WriteLine($"Warning: the changes exceed {maxBytes >> 20} MiB, so services are "
                    + "validated one by one, and a refusal may leave a partial deployment.");
            return plan;
        }
        catch (CliException e) when (isSubmission && e.Code == ErrorCodes.TooLarge)
        {
            StepwiseDeployment.WarnOfSize(cli);
            return null;
        }
    }

    private static List<DeploymentRequestDto> ToDtos(IReadOnlyList<StackRequest> requests, bool isSubmission)
    {
        var indexes = requests.Index().ToDictionary(pair => pair.Item, pair => pair.Index);
        return requests.Select(request => new DeploymentRequestDto
        {
            Action = request.Action,
            Namespace = request.Cli.Address.Namespace,
            Name = request.Name,
            Body = IsUnchanged(request) ? null : DeploymentClient.ToJson(request.Body),
            Unchanged = IsUnchanged(request),
            Query = request.Query,
            Phase = request.Phase,
            After = [.. request.Prerequisites.Select(other => indexes[other])],
            Optional = request.Tolerates is not null,
            Force = request.IsForced,
            RegistryAuth = isSubmission ? request.RegistryAuth : null,
        }).ToList();

        bool IsUnchanged(StackRequest request) => isSubmission && request.Result is { Skipped: true };
    }
}
