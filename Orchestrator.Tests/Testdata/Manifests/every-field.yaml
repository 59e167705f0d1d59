# Sets every field that the schema lists as translated.
apiVersion: v1
kind: Namespace
metadata: {name: default}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: quota}
spec: {hard: {limits.cpu: 8, limits.memory: 16Gi, pods: 50, services.nodeports: 9}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: settings, labels: {tier: web}, annotations: {note: text}}
data: {mode: fast, site.conf: "listen 80;"}
binaryData: {logo: AAEC}
---
apiVersion: v1
kind: Secret
metadata: {name: login}
data: {user: YWRtaW4=}
stringData: {password: example, empty: ""}
---
apiVersion: v1
kind: Secret
metadata: {name: site-tls}
storedKeys: [tls.crt, tls.key]
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: share, labels: {use: share}}
spec: {storageClassName: nfs, mountOptions: [hard], nfs: {server: 192.0.2.1, path: /export, readOnly: false}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk}
spec:
  claimRef: {name: disk, namespace: default}
  local: {path: /mnt/disk}
  nodeAffinity:
    required:
      nodeSelectorTerms:
      - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [host1]}]
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: folder}
spec: {storageClassName: manual, hostPath: {path: /srv/folder}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: share}
spec: {accessModes: [ReadWriteMany], storageClassName: nfs, selector: {matchLabels: {use: share}}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: disk}
spec: {accessModes: [ReadWriteOnce]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: folder}
spec: {volumeName: folder}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, annotations: {swarmnet.priority: "5"}}
spec:
  replicas: 1
  minReadySeconds: 3
  progressDeadlineSeconds: 60
  strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 50%, maxUnavailable: 0}}
  selector:
    matchLabels: {app: web}
    matchExpressions: [{key: app, operator: NotIn, values: [db]}]
  template:
    metadata: {labels: {app: web}, annotations: {checksum/config: abc}}
    spec:
      restartPolicy: Always
      terminationGracePeriodSeconds: 5
      hostname: site
      subdomain: db
      shareProcessNamespace: true
      os: {name: linux}
      imagePullSecrets: [{name: registry}]
      hostAliases: [{ip: 192.0.2.7, hostnames: [old.test]}]
      dnsConfig: {nameservers: [192.0.2.53], searches: [corp.test], options: [{name: ndots, value: "2"}]}
      nodeName: host1
      nodeSelector: {kubernetes.io/arch: amd64}
      topologySpreadConstraints: [{topologyKey: zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway}]
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{matchFields: [{key: metadata.name, operator: NotIn, values: [a.b, c]}]}]
          preferredDuringSchedulingIgnoredDuringExecution:
          - {weight: 1, preference: {matchExpressions: [{key: disk, operator: Exists}]}}
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: zone, namespaces: [default], labelSelector: {matchLabels: {app: db}}}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - {weight: 9, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}}
      securityContext:
        runAsUser: 1000
        runAsGroup: 1000
        runAsNonRoot: true
        fsGroup: 2000
        supplementalGroups: [3000]
        sysctls: [{name: net.core.somaxconn, value: "1024"}]
        seccompProfile: {type: RuntimeDefault}
        appArmorProfile: {type: RuntimeDefault}
        seLinuxOptions: {user: u, role: r, type: t, level: s0}
      volumes:
      - {name: cache, emptyDir: {medium: Memory, sizeLimit: 64Mi}}
      - {name: work, ephemeral: {volumeClaimTemplate: {}}}
      - {name: data, persistentVolumeClaim: {claimName: data, readOnly: false}}
      - {name: share, persistentVolumeClaim: {claimName: share}}
      - {name: disk, persistentVolumeClaim: {claimName: disk}}
      - {name: folder, persistentVolumeClaim: {claimName: folder}}
      - {name: logs, hostPath: {path: /var/log, type: Directory}}
      - {name: remote, nfs: {server: 192.0.2.1, path: /other}}
      - name: settings
        configMap: {name: settings, defaultMode: 0444, optional: false, items: [{key: site.conf, path: a/site.conf, mode: 256}]}
      - name: login
        secret: {secretName: login, defaultMode: 0400, optional: false, items: [{key: user, path: user}]}
      - name: facts
        downwardAPI:
          defaultMode: 0644
          items:
          - {path: name, mode: 0600, fieldRef: {fieldPath: metadata.name}}
          - {path: cpu, resourceFieldRef: {containerName: web, resource: limits.cpu, divisor: 1m}}
      - name: all
        projected:
          defaultMode: 0440
          sources:
          - secret: {name: login, optional: true, items: [{key: password, path: password}]}
          - configMap: {name: settings}
          - downwardAPI: {items: [{path: labels, fieldRef: {fieldPath: metadata.labels}}]}
      initContainers:
      - {name: prepare, image: busybox, volumeMounts: [{name: work, mountPath: /work}]}
      - name: proxy
        image: proxy:1
        restartPolicy: Always
        startupProbe: {tcpSocket: {port: 9000, host: localhost}}
        lifecycle: {preStop: {sleep: {seconds: 2}}}
      containers:
      - name: web
        image: nginx:1.27
        imagePullPolicy: IfNotPresent
        command: [nginx]
        args: [-g, "$(MODE)"]
        workingDir: /srv
        stdin: true
        tty: true
        ports: [{name: http, containerPort: 80, protocol: TCP}, {containerPort: 81, hostPort: 8081, hostIP: 127.0.0.1}]
        resources: {requests: {cpu: 100m}, limits: {cpu: 1, memory: 128Mi}}
        envFrom: [{secretRef: {name: login, optional: false}, prefix: DB_}, {configMapRef: {name: settings}}]
        env:
        - {name: PLAIN, value: text}
        - {name: MODE, valueFrom: {configMapKeyRef: {name: settings, key: mode, optional: false}}}
        - {name: PASSWORD, valueFrom: {secretKeyRef: {name: login, key: password}}}
        - {name: ADDRESS, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: MEMORY, valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: 1Mi}}}
        volumeMounts:
        - {name: cache, mountPath: /cache}
        - {name: data, mountPath: /data, subPath: site}
        - {name: share, mountPath: /share}
        - {name: disk, mountPath: /disk}
        - {name: folder, mountPath: /folder}
        - {name: remote, mountPath: /remote}
        - {name: logs, mountPath: /logs, readOnly: true, mountPropagation: HostToContainer, recursiveReadOnly: IfPossible}
        - {name: settings, mountPath: /etc/site}
        - {name: login, mountPath: /etc/user, subPath: user}
        - {name: facts, mountPath: /facts}
        - {name: all, mountPath: /all}
        readinessProbe:
          httpGet: {port: http, path: /ready, scheme: HTTP, host: 127.0.0.1, httpHeaders: [{name: Host, value: a.test}]}
          initialDelaySeconds: 1
          periodSeconds: 2
          timeoutSeconds: 3
          failureThreshold: 4
          successThreshold: 2
        livenessProbe: {grpc: {port: 9090, service: site}}
        lifecycle: {stopSignal: SIGQUIT, preStop: {exec: {command: [nginx, -s, quit]}}}
        securityContext:
          runAsUser: 101
          runAsGroup: 101
          runAsNonRoot: true
          privileged: false
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {add: [NET_BIND_SERVICE], drop: [all]}
          seccompProfile: {type: Unconfined}
          appArmorProfile: {type: Localhost, localhostProfile: site}
          seLinuxOptions: {level: s1}
      - name: exporter
        image: exporter:1
        startupProbe: {exec: {command: [check]}, periodSeconds: 5, failureThreshold: 6}
        livenessProbe: {exec: {command: [check, --live]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 3
  minReadySeconds: 1
  serviceName: db
  podManagementPolicy: OrderedReady
  updateStrategy: {type: RollingUpdate}
  ordinals: {start: 0}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain}
  selector: {matchLabels: {app: db}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce]}}]
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: "postgres:17", volumeMounts: [{name: data, mountPath: /data}]}]}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent}
spec:
  minReadySeconds: 1
  updateStrategy: {rollingUpdate: {maxUnavailable: 2}}
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec: {hostNetwork: true, hostPID: true, runtimeClassName: gvisor, containers: [{name: agent, image: agent}]}
---
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata: {name: gvisor}
handler: runsc
---
apiVersion: apps/v1
kind: ReplicaSet
metadata: {name: set}
spec:
  replicas: 2
  minReadySeconds: 1
  selector: {matchLabels: {app: set}}
  template: {metadata: {labels: {app: set}}, spec: {containers: [{name: set, image: busybox}]}}
---
apiVersion: v1
kind: ReplicationController
metadata: {name: old}
spec:
  replicas: 2
  minReadySeconds: 1
  selector: {app: old}
  template: {metadata: {labels: {app: old}}, spec: {containers: [{name: old, image: busybox}]}}
---
apiVersion: v1
kind: Pod
metadata: {name: once}
spec: {restartPolicy: Never, containers: [{name: once, image: busybox}]}
---
apiVersion: batch/v1
kind: Job
metadata: {name: import}
spec:
  completions: 4
  parallelism: 2
  backoffLimit: 1
  ttlSecondsAfterFinished: 60
  completionMode: Indexed
  suspend: false
  template: {spec: {restartPolicy: Never, containers: [{name: import, image: busybox}]}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: report}
spec:
  schedule: "0 3 * * *"
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 60
  suspend: false
  jobTemplate: {spec: {template: {spec: {restartPolicy: OnFailure, containers: [{name: report, image: busybox}]}}}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  type: ClusterIP
  selector: {app: web}
  sessionAffinity: ClientIP
  ports: [{name: http, port: 8080, targetPort: http, protocol: TCP}]
---
apiVersion: v1
kind: Service
metadata: {name: set}
spec: {type: NodePort, selector: {app: set}, ports: [{port: 80, nodePort: 30080}]}
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app: db}}
---
apiVersion: v1
kind: Service
metadata: {name: mail}
spec: {type: ExternalName, externalName: mail.example.com}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web}
spec:
  ingressClassName: nginx
  defaultBackend: {service: {name: web, port: {number: 8080}}}
  tls: [{hosts: [shop.test], secretName: site-tls}]
  rules:
  - host: shop.test
    http: {paths: [{path: /api, pathType: Prefix, backend: {service: {name: web, port: {name: http}}}}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: db}
spec: {minAvailable: 2, selector: {matchLabels: {app: db}}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: set}
spec: {maxUnavailable: 50%, selector: {matchLabels: {app: set}}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: db}
spec:
  podSelector: {matchLabels: {app: db}}
  policyTypes: [Ingress, Egress]
  egress: [{to: [], ports: []}]
  ingress:
  - from: [{podSelector: {matchLabels: {app: web}}, namespaceSelector: {}}]
    ports: [{port: 5432, endPort: 5433, protocol: TCP}]
  - from: [{ipBlock: {cidr: 0.0.0.0/0, except: []}}]
    ports: [{port: 9187}]
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: db}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: db}
  minReplicas: 3
  maxReplicas: 5
  metrics:
    - {type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 70}}}
    - {type: Resource, resource: {name: memory, target: {type: AverageValue, averageValue: 300Mi}}}
    - {type: External, external: {metric: {name: lag, selector: {matchLabels: {app: db}}}, target: {type: Value, value: 200m}}}
  behavior:
    scaleUp: {selectPolicy: Min, tolerance: 0.05, policies: [{type: Pods, value: 1, periodSeconds: 60}]}
    scaleDown: {stabilizationWindowSeconds: 600}
---
apiVersion: autoscaling/v2beta1
kind: HorizontalPodAutoscaler
metadata: {name: set}
spec:
  scaleTargetRef: {kind: ReplicaSet, name: set}
  maxReplicas: 5
  metrics:
    - {type: Resource, resource: {name: cpu, targetAverageUtilization: 70}}
    - {type: Resource, resource: {name: memory, targetAverageValue: 300Mi}}
    - type: External
      external: {metricName: jobs, metricSelector: {matchLabels: {queue: mail}}, targetAverageValue: 30, targetValue: 30}
---
apiVersion: autoscaling/v1
kind: HorizontalPodAutoscaler
metadata: {name: old}
spec:
  scaleTargetRef: {kind: ReplicationController, name: old}
  maxReplicas: 5
  targetCPUUtilizationPercentage: 60
