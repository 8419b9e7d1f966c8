# Starts nginx at port 443 in front of the address `$1`, with the headers that Caddy sets.
cat > nginx.conf <<END
user root;
pid nginx.pid;
events {}
http {
  access_log off;
  map \$http_upgrade \$upgrade_or_close { default upgrade; '' close; }
  server {
    listen 443 ssl;
    ssl_certificate api.pem;
    ssl_certificate_key api.key;
    location / {
      proxy_pass http://$1;
      proxy_http_version 1.1;
      proxy_set_header Host \$http_host;
      proxy_set_header Upgrade \$http_upgrade;
      proxy_set_header Connection \$upgrade_or_close;
      proxy_set_header X-Forwarded-For \$remote_addr;
      proxy_set_header X-Forwarded-Host \$http_host;
      proxy_set_header X-Forwarded-Proto https;
    }
  }
}
END
PATH=$PATH:/usr/sbin nginx -p "$PWD" -c nginx.conf -e nginx.log
