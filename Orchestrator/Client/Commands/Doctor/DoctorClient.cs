using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Doctor;

internal static class DoctorClient
{
    public static Task<IReadOnlyList<FindingDto>> ListFindingsAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync("/swarmnet/v1/doctor", () => WireJson.Default.IReadOnlyListFindingDto, ct);
}
