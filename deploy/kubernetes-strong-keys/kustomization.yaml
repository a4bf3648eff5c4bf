# A rule for strong keys: `kubectl apply -k deploy/kubernetes-strong-keys`. See ../kubernetes/README.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - job.yaml
images:
  - name: starling
    newName: starling  # the registry and name of your image
    newTag: latest
