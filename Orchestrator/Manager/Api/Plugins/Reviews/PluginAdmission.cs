using System.Text;
using Orchestrator.Core.Access;
using Orchestrator.Core.Plugins;

namespace Orchestrator.Manager.Api.Plugins.Reviews;

/// <summary>Sends each spec of a request once to the admission plugins, like validating admission webhooks.</summary>
internal sealed class PluginAdmission(ManagerContext manager, bool isDryRun = false)
{
    public const string Route = "/v1/admission/review";

    private readonly HashSet<string> _accepted = new(StringComparer.Ordinal);
    private readonly List<string> _warnings = [];

    public IReadOnlyList<string> Warnings => _warnings;

    public static bool AreEnabled(StateSnapshot state) => !state.PluginsFor(ExtensionPoints.Admission).IsEmpty;

    public ImmutableArray<AdmissionReview> Pending(StateSnapshot state, IEnumerable<Change> changes) =>
        AreEnabled(state)
            ? [.. AdmissionReview.Of(state, changes).Where(review => !_accepted.Contains(JsonOf(review)))]
            : [];

    /// <exception cref="ApiException">a plugin rejects a spec, or is unavailable and fails closed</exception>
    public async Task RunAsync(IEnumerable<AdmissionReview> reviews, CancellationToken ct)
    {
        foreach (var review in reviews)
        {
            var json = JsonOf(review);
            var call = new PluginCall(Route, Encoding.UTF8.GetBytes(json));
            // In parallel, so that the timeouts of several plugins do not add up.
            var outcomes = await Task.WhenAll(
                manager.State.PluginsFor(ExtensionPoints.Admission).Select(plugin => CallAsync(plugin, call, ct)));
            RequireAllowed($"{review.Kind} {review.Name}".TrimEnd(), outcomes);
            _accepted.Add(json);
        }
    }

    private string JsonOf(AdmissionReview review) => review.ToJson(manager.Caller.Name, isDryRun);

    private void RequireAllowed(string subject, Outcome[] outcomes)
    {
        string[] rejections =
        [
            .. outcomes.Where(item => item.Verdict is { IsAllowed: false }).Select(item =>
                $"admission plugin {item.Plugin.Name} refused {subject}: "
                + (item.Verdict!.Reason.Length > 0 ? item.Verdict.Reason : "it gave no reason")),
        ];
        if (rejections.Length > 0)
            throw ApiException.Forbidden(string.Join("; ", rejections), ErrorCodes.AdmissionRefused);
        if (outcomes.FirstOrDefault(item => item is { Verdict: null, Plugin.FailsOpen: false }) is { } failed)
            throw ApiException.Unavailable(
                $"{subject} was not accepted, because admission plugin {failed.Plugin.Name} could not review it: "
                + failed.Failure, ErrorCodes.AdmissionUnavailable);
        foreach (var outcome in outcomes)
            _warnings.AddRange(WarningsOf(subject, outcome).Except(_warnings).ToArray());
    }

    private static IEnumerable<string> WarningsOf(string subject, Outcome outcome)
    {
        var (plugin, verdict, failure) = outcome;
        return verdict?.Warnings.Select(text => $"admission plugin {plugin.Name}: {text}")
            ?? [$"{subject} was accepted without a review by admission plugin {plugin.Name}: {failure}"];
    }

    private async Task<Outcome> CallAsync(PluginRecord plugin, PluginCall call, CancellationToken ct)
    {
        try
        {
            var response = await manager.Plugins.CallAsync(plugin, call, ct);
            var redaction = new PluginRedaction(new PluginManifest { Name = plugin.Name }, plugin);
            return response.IsSuccess
                ? new Outcome(plugin, PluginVerdict.Parse(response.Body, redaction),
                    "its response is not a JSON object with \"allowed\": true or false")
                : new Outcome(plugin, null, response.Error);
        }
        catch (PluginUnavailableException e)
        {
            var readsPlugins = manager.Caller.Has(new Permission(Verb.Read, "plugin"));
            return new Outcome(plugin, null, readsPlugins ? e.Reason : e.PublicReason);
        }
    }

    /// <param name="Failure">applies only without a verdict</param>
    private sealed record Outcome(PluginRecord Plugin, PluginVerdict? Verdict, string Failure);
}
